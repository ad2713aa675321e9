using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.VarFiles;

/// <summary>
/// Reads and writes variables as a YAML file, nested by scope and then by key. Secrets are tagged with !secret.
/// </summary>
internal static class VarFile
{
    /// <summary>The maximum total size of a cluster's variables.</summary>
    public const int MaxBytes = 512 << 20;

    public const int MaxVars = 100_000;

    /// <summary>Maximum number of variables that one request can set.</summary>
    public const int MaxVarsInRequest = 1_024;

    /// <summary>Maximum size of a secret's value as JSON.</summary>
    public const int MaxSecretBytes = 1_048_526;

    public const string SecretTag = "!secret";

    /// <summary>The placeholder that is written instead of a secret's value when secrets are not revealed.</summary>
    public const string Mask = "***";

    /// <exception cref="CliException">The text is not a valid variable file; the message includes line and column.</exception>
    public static IReadOnlyList<VarAssignment> Read(string yaml) => new VarFileReader(yaml).Read();

    /// <summary>Reads a file or a pipe. A large one is never held in memory as a whole.</summary>
    /// <param name="scope">The scope of a file that has only keys and values, or null for a file with scopes.</param>
    public static async Task<IReadOnlyList<VarAssignment>> ReadAsync(
        Stream input,
        string name,
        string? scope,
        CancellationToken stop
    )
    {
        var start = new byte[LargeVarFile.MaxValueTextBytes];
        var length = await input.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, stop);
        if (length < start.Length)
        {
            return new VarFileReader(BoundedText.Text(name, MaxBytes, start.AsSpan(0, length)), scope).Read();
        }

        using var large = new LargeVarFile(name, start, input);
        return new VarFileReader("", scope, large).Read();
    }

    /// <summary>Writes the variables in sorted order, so that two exports of the same state are identical.</summary>
    public static string Write(IEnumerable<Var> vars) => VarFileWriter.Write(vars);

    /// <summary>Whether a value is the placeholder (***) that stands for a hidden secret.</summary>
    public static bool IsMask(JsonNode? value) =>
        value is JsonValue text && text.TryGetValue<string>(out var shown) && shown == Mask;
}
