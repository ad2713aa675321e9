namespace Pryvd.Model;

/// <summary>The subjects of <see cref="NodeWarningKind.MachineFault"/>: what pryvd's own probes have found broken on a node.</summary>
internal static class MachineFaults
{
    /// <summary>The disk of the data folders hangs or returns errors.</summary>
    public const string Disk = "disk";

    /// <summary>That disk has no space left, but its data can be read.</summary>
    public const string Space = "space";

    /// <summary>The container engine does not answer. Running containers do not need it.</summary>
    public const string Engine = "engine";

    /// <summary>A node reports only its worst fault.</summary>
    public static NodeWarning? Find(Node? node) =>
        node?.Warnings.FirstOrDefault(warning => warning.Kind == NodeWarningKind.MachineFault);

    public static bool CannotStoreData(Node node) => Find(node)?.Subject is Disk or Space;
}
