namespace Pryvd.Model.Components;

/// <summary>The action to take when a rendered file of a running instance changes.</summary>
public enum FileChange
{
    /// <summary>No action is taken. The program detects the changed file itself.</summary>
    Nothing,
    Signal,
    Command,
    Restart,
}

/// <summary>A file that is rendered from a template into each instance's files folder.</summary>
/// <param name="Path">The path relative to the instance's files folder, with / as the separator.</param>
/// <param name="Template">A Liquid template.</param>
/// <param name="Mode">File permissions, such as octal 0600.</param>
/// <param name="Owner">The Unix user that owns the file, or null for the user that the instance runs as.</param>
/// <param name="Signal">
/// The signal to send when the file changes. Empty unless the action is <see cref="FileChange.Signal"/>.
/// </param>
/// <param name="Command">
/// The command to run when the file changes. Empty unless the file's action is <see cref="FileChange.Command"/>.
/// </param>
public sealed record FileSpec(
    string Path,
    string Template,
    int Mode,
    string? Owner,
    FileChange OnChange,
    string Signal,
    IReadOnlyList<string> Command
)
{
    public const int DefaultMode = 0x180; // 0600

    /// <summary>If true, the file's content is used as it is, instead of being rendered as a template.</summary>
    public bool IsText { get; init; }

    /// <summary>Path at which the file is also mounted in the container, or empty.</summary>
    public string Mount { get; init; } = "";

    /// <summary>
    /// Whether the container writes to the file. pryvd creates such a file once in the instance's data folder and never
    /// overwrites it. Its name in the data folder is derived from its path.
    /// </summary>
    public bool IsWritten { get; init; }

    /// <summary>The numeric owner of a container's file, or null for the container's user.</summary>
    public int? Uid { get; init; }

    /// <summary>The numeric group of a container's file, or null for the container's group.</summary>
    public int? Gid { get; init; }

    public string ModeText => FormatMode(Mode);

    public static string FormatMode(int mode) => Convert.ToString(mode, 8).PadLeft(4, '0');

    /// <summary>Returns null if the text is not a valid mode. Only read, write and execute permissions are allowed.</summary>
    public static int? ParseMode(string text) =>
        text.Length is 3 or 4 && text.All(digit => digit is >= '0' and <= '7') && (text.Length == 3 || text[0] == '0')
            ? Convert.ToInt32(text, 8)
            : null;
}
