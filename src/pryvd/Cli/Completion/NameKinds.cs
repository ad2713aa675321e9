namespace Pryvd.Cli.Completion;

/// <summary>
/// The kinds of values that shell completion can offer. The kind is derived from the value's placeholder in the help text, so new
/// commands get completion automatically.
/// </summary>
internal static class NameKinds
{
    /// <summary>The hidden command that prints names for shell completion.</summary>
    public const string Verb = "names";

    public const string Components = "components";
    public const string Instances = "instances";
    public const string Targets = "targets";
    public const string Nodes = "nodes";
    public const string Jobs = "jobs";
    public const string Variables = "variables";
    public const string Contexts = "contexts";

    /// <summary>File names, which the shell completes itself.</summary>
    public const string Files = "files";

    /// <summary>No completion: free text, numbers and new names.</summary>
    public const string None = "none";

    /// <param name="verb">The full name of the command, such as "context use".</param>
    /// <param name="symbol">The name of the command-line option, or empty for a positional argument.</param>
    /// <param name="placeholder">The value's placeholder in the help.</param>
    public static string Classify(string verb, string symbol, string? placeholder) =>
        (placeholder, verb, symbol) switch
        {
            ("FILE" or "PATH" or "DIR" or "LOCATION", _, _) => Files,
            ("COMPONENT" or "COMPONENT=COUNT" or "C", _, _) => Components,
            ("INSTANCE", _, _) => Instances,
            ("TARGET" or "WHAT", _, _) => Targets,
            ("NODE" or "MEMBER", _, _) or ("N", "var resolve", _) => Nodes,
            ("JOB", _, _) => Jobs,
            ("KEY", not "node tag", _) => Variables,
            ("NAME", "context use" or "context remove", _) or (_, _, "--context") => Contexts,
            _ => None,
        };
}
