using System.Text;

namespace Pryvd.Guard.Containers.Shells;

/// <summary>
/// The scripts that a <see cref="CommandShell"/> executes. They use only builtins of a POSIX shell, and set no variable that a
/// command could see. A here-document is the only way for such a shell to create a pipe without a second process.
/// </summary>
internal static class ShellScripts
{
    public const int ScriptDescriptor = 3;
    public const int OutputDescriptor = 4;
    public const int ErrorDescriptor = 5;
    public const int StatusDescriptor = 6;

    /// <summary>The status line that precedes the start of a command. Every script ends with a line that has an exit code.</summary>
    public const string Started = "started";

    /// <summary>
    /// Creates the pipes for the next command and reports the exit code of the last one. The pipes are never reused, so a process
    /// that a command leaves behind cannot write into the output of a later command.
    /// </summary>
    public const string Finish = "set -- $?\n" + "exec 4<<E 5<<E\n\nE\n\nE\n" + "echo $1 >&6\n";

    /// <summary>Is changed by the <c>cd</c> before each command.</summary>
    private const string PreviousFolder = "OLDPWD";

    /// <summary>
    /// Creates the pipes for scripts and statuses, prints a line, and waits for a line in return. The second shell reads its
    /// scripts from the pipe, and its initial environment shows what this shell passes on to a program.
    /// </summary>
    public static readonly string[] Start =
    [
        "/bin/sh",
        "-c",
        "exec 3<<E 4<<E\n\nE\n\nE\n"
            + "exec 6>/proc/self/fd/4 && echo && read -r _ && exec /bin/sh -s pryvd-checks <&3 3<&- 2>/dev/null",
    ];

    /// <summary>Returns the script that runs a command, or null if a shell cannot give the command this environment.</summary>
    /// <param name="wanted">The complete environment of the command.</param>
    /// <param name="inherited">The environment that the shell passes on by itself.</param>
    public static string? ForCommand(
        IReadOnlyList<string> command,
        IReadOnlyDictionary<string, string> wanted,
        IReadOnlyDictionary<string, string> inherited
    )
    {
        var removed = inherited.Keys.Append(PreviousFolder).Where(name => !wanted.ContainsKey(name)).ToList();
        var changed = wanted
            .Keys.Where(name => name == PreviousFolder || inherited.GetValueOrDefault(name) != wanted[name])
            .ToList();
        if (command.Count == 0 || !removed.Concat(changed).All(IsVariableName))
        {
            return null;
        }

        // The working directory may have been replaced since the shell started.
        var script = new StringBuilder("(cd \"$PWD\"");
        script.AppendJoin("", removed.Select(name => $" && unset {name}"));
        script.AppendJoin("", changed.Select(name => $" && export {name}={Quote(wanted[name])}"));
        script.Append(" && set --").AppendJoin("", command.Skip(1).Select(argument => $" {Quote(argument)}"));

        // The shell's own search is not used, because BusyBox may prefer its built-in programs to those of the image.
        script.Append(" && if false; then :");
        foreach (var path in CandidatesFor(command[0], wanted.GetValueOrDefault("PATH", "")).Select(Quote))
        {
            script.Append($"; elif [ -f {path} ] && [ -x {path} ]; then set -- {path} \"$@\"");
        }

        script.Append($"; else false; fi && echo {Started} >&6");
        script.Append(" && exec \"$@\" </dev/null >/proc/self/fd/4 2>/proc/self/fd/5 4<&- 5<&- 6>&-)\n");
        var text = script.Append(Finish).ToString();
        return text.Contains('\0', StringComparison.Ordinal) ? null : text;
    }

    private static IEnumerable<string> CandidatesFor(string program, string searchPath) =>
        program.Contains('/', StringComparison.Ordinal)
            ? [program]
            : searchPath.Split(':').Where(folder => folder.StartsWith('/')).Select(folder => $"{folder}/{program}");

    private static bool IsVariableName(string name) =>
        name.Length > 0 && !char.IsAsciiDigit(name[0]) && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');

    private static string Quote(string text) => $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
