using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Model.Components;

/// <summary>A change to one live path of a mounted folder. If both fingerprints are equal, only the record changes.</summary>
/// <param name="Path">Within the folder, with a leading slash. Empty for a file that is mounted by itself.</param>
/// <param name="Before">The fingerprint that the live path must have.</param>
/// <param name="Record">What is recorded for the path afterwards.</param>
internal sealed partial record FileEdit(string Path, string Before, string After, SentFile Record)
{
    /// <summary>The first entry of the archive in which edits are sent. Each other entry has the index of its edit as its name.</summary>
    public const string ListEntry = "edits";

    /// <summary>Whether a person has chosen to replace a change that was made in the cluster.</summary>
    public bool IsForced { get; init; }

    /// <summary>What was recorded before. The node fills this in for a rollback.</summary>
    public SentFile? PreviousRecord { get; init; }

    public static byte[] Format(List<FileEdit> edits) =>
        JsonSerializer.SerializeToUtf8Bytes(edits, EditFormat.Default.ListFileEdit);

    /// <exception cref="JsonException">The content is no list of edits.</exception>
    public static List<FileEdit> Parse(byte[] content) =>
        JsonSerializer.Deserialize(content, EditFormat.Default.ListFileEdit) is { } edits
        && edits.TrueForAll(edit => edit is not null)
            ? edits
            : throw new JsonException("an edit is null");

    [JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
    [JsonSerializable(typeof(List<FileEdit>))]
    private sealed partial class EditFormat : JsonSerializerContext;
}

/// <summary>What a project's data folder records of a path that a deploy has sent.</summary>
/// <param name="Fetch">The id of the fetch that this state replaces in the checkout that sent it, or empty.</param>
/// <param name="IsAdopted">Whether the program had created the file. Other checkouts lack it, and must not delete it.</param>
internal sealed record SentFile(string Fingerprint, string Fetch, bool IsAdopted)
{
    public static readonly SentFile None = new(MountedFile.Absent, "", IsAdopted: false);
}
