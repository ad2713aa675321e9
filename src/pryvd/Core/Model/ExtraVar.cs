using System.Text.Json;
using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>
/// One version of a variable. A deletion is kept for a while as a tombstone, so that version numbers continue if the variable is
/// set again.
/// </summary>
public sealed record ExtraVar
{
    /// <summary>The text shown instead of a secret.</summary>
    public const string Mask = "\"***\"";

    public static readonly Utf8Text MaskText = Utf8Text.From(Mask);

    /// <summary>A placeholder ciphertext that does not decrypt to any value.</summary>
    private static readonly ByteString UndecryptableValue = ByteString.CopyFrom(0);

    public required VarName Name { get; init; }

    /// <summary>JSON text, or empty if the variable is secret or deleted.</summary>
    public required Utf8Text Value { get; init; }

    public string Json => Value.ToString();

    /// <summary>Converts a JSON value for use by programs: strings lose their quotes, and everything else stays JSON.</summary>
    public static string Unquote(string json)
    {
        if (!json.StartsWith('"'))
        {
            return json;
        }

        using var document = JsonDocument.Parse(json);
        return document.RootElement.GetString()!;
    }

    /// <summary>The value of a secret, encrypted with the cluster's sealing key.</summary>
    public required ByteString Sealed { get; init; }

    public required bool Deleted { get; init; }

    /// <summary>Starts at 1. Both setting and deleting create a new version.</summary>
    public required long Version { get; init; }

    /// <summary>The oldest version of this variable that is still kept in its history.</summary>
    public required long OldestVersion { get; init; }

    public required LogIndex Index { get; init; }

    public required long TimeMs { get; init; }

    public required Actor Actor { get; init; }

    public bool IsSecret => !Sealed.IsEmpty;

    /// <summary>
    /// An upper estimate of the variable's size in bytes. It counts toward the cluster's limit on the total size of variables.
    /// </summary>
    public int Size => (Value.CharCount * 2) + Sealed.Length + 256;

    /// <summary>The value for output, logs and events: JSON text, a mask for a secret, empty when deleted.</summary>
    public Utf8Text DisplayValue
    {
        get
        {
            if (Deleted)
            {
                return default;
            }

            return IsSecret ? MaskText : Value;
        }
    }

    /// <summary>
    /// A copy of this variable version with its value hidden. It is shown in the history of a variable that later became a
    /// secret, because the old value may still be in use or may reveal the current one.
    /// </summary>
    public ExtraVar Concealed => Deleted || IsSecret ? this : this with { Value = default, Sealed = UndecryptableValue };
}
