using System.Text.RegularExpressions;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Finds the systemd units, crontab lines and scripts that start a compose project automatically. After the project has been
/// migrated into the cluster, they would restart it with old data. Systemd units are disabled; crontab lines and scripts are only
/// reported.
/// </summary>
/// <param name="root">The root directory of the machine.</param>
internal sealed partial class ProjectStarters(string root)
{
    private const int MaxFileBytes = 64 << 10;

    private static readonly string[] UnitFolders =
    [
        "etc/systemd/system",
        "usr/local/lib/systemd/system",
        "usr/lib/systemd/system",
        "lib/systemd/system",
    ];

    private static readonly string[] Crontabs = ["etc/crontab", "etc/cron.d", "var/spool/cron", "var/spool/cron/crontabs"];

    private static readonly string[] Scripts =
    [
        "etc/rc.local",
        "etc/cron.hourly",
        "etc/cron.daily",
        "etc/cron.weekly",
        "etc/cron.monthly",
    ];

    /// <summary>
    /// Returns the names of the units that start the project. A template unit is listed with its enabled instance.
    /// </summary>
    /// <param name="project">The compose project name.</param>
    /// <param name="folder">The folder in which compose was started, or empty if unknown.</param>
    public IReadOnlyList<string> Units(string project, string folder) =>
        [
            .. UnitFolders
                .SelectMany(location =>
                    Files(location)
                        .Concat(
                            Folders(location).Where(wants => wants.EndsWith(".wants", StringComparison.Ordinal)).SelectMany(Files)
                        )
                )
                .Select(Path.GetFileName)
                .OfType<string>()
                .Where(name =>
                    name.EndsWith(".service", StringComparison.Ordinal) && !name.Contains("@.", StringComparison.Ordinal)
                )
                .Distinct(StringComparer.Ordinal)
                .Where(name => Starts(TextOf(name), project, folder))
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Returns the units that would restart the project as soon as it stops, because they run compose in the foreground.
    /// </summary>
    public IEnumerable<string> RestartingUnits(IEnumerable<string> units) =>
        units.Where(unit => TextOf(unit) is var text && Restarts().IsMatch(text) && !Detached().IsMatch(text));

    /// <summary>Returns the locations of crontab lines and scripts that start the project.</summary>
    /// <inheritdoc cref="Units"/>
    public IReadOnlyList<string> Lines(string project, string folder) =>
        [
            .. Crontabs
                .SelectMany(FilesAt)
                .SelectMany(file =>
                    Numbered(file)
                        .Where(line => Starts(line.Text, project, folder))
                        .Select(line => $"line {line.Number} of /{Path.GetRelativePath(root, file)}")
                ),
            .. Scripts
                .SelectMany(FilesAt)
                .Where(file => Starts(Read(file), project, folder))
                .Select(file => $"/{Path.GetRelativePath(root, file)}"),
        ];

    /// <summary>
    /// Disables the units, so that they no longer start at boot. Anything that they have already started keeps running.
    /// </summary>
    /// <returns>Messages for the operator.</returns>
    public IEnumerable<string> Disable(IEnumerable<string> units)
    {
        foreach (var unit in units)
        {
            var timer = Path.ChangeExtension(unit, ".timer");
            string[] names = UnitFolders.Any(folder => File.Exists(Path.Combine(root, folder, timer))) ? [unit, timer] : [unit];
            yield return Systemctl(names) is { } error
                ? $"{unit} would start the project again, and could not be disabled: {error}. Run 'systemctl disable {string.Join(' ', names)}'"
                : $"{string.Join(" and ", names)} previously started the project, and "
                    + $"{(names.Length == 1 ? "is" : "are")} now disabled";
        }
    }

    private string? Systemctl(string[] units)
    {
        try
        {
            string[] arguments = [.. root == "/" ? (string[])[] : ["--root", root], "disable", .. units];
            var result = new ChildProcess(["systemctl", .. arguments]).Run();
            return result.ExitCode == 0 ? null : result.Errors.ReplaceLineEndings(" ");
        }
        catch (System.ComponentModel.Win32Exception missing)
        {
            return missing.Message;
        }
    }

    /// <summary>Reads a unit's file, or the file of its template.</summary>
    private string TextOf(string unit)
    {
        var at = unit.IndexOf('@', StringComparison.Ordinal);
        var (file, instance) = at < 0 ? (unit, "") : ($"{unit[..at]}@.service", unit[(at + 1)..^".service".Length]);
        var path = UnitFolders
            .SelectMany(folder => new[] { Path.Combine(root, folder, unit), Path.Combine(root, folder, file) })
            .FirstOrDefault(File.Exists);
        return path is null
            ? ""
            : Read(path).Replace("%i", instance, StringComparison.Ordinal).Replace("%I", instance, StringComparison.Ordinal);
    }

    /// <summary>
    /// Whether the text contains a command that starts the compose project, either directly or through a script.
    /// </summary>
    private bool Starts(string text, string project, string folder)
    {
        var lines = text.Split('\n').Where(line => !line.TrimStart().StartsWith('#')).ToList();
        var scripts = lines
            .SelectMany(line => line.Split(' ', '=', '"', '\'', ';'))
            .Where(word => word.StartsWith('/') && word.Length > 1)
            .Distinct(StringComparer.Ordinal)
            .Select(word => Path.Combine(root, word[1..]))
            .Where(path => !path.EndsWith(".yaml", StringComparison.Ordinal) && !path.EndsWith(".yml", StringComparison.Ordinal))
            .Select(path => File.Exists(path) ? Read(path) : "");
        var all = string.Join('\n', lines.Concat(scripts));
        return Compose().IsMatch(all)
            && (
                MentionsFolder(all, folder)
                || Regex.IsMatch(all, $@"(-p|--project-name|COMPOSE_PROJECT_NAME)[ =]*{Regex.Escape(project)}(?![\w.-])")
            );
    }

    /// <summary>
    /// Whether the text mentions the folder or a file directly in the folder. Subfolders do not count, because they may contain
    /// other projects.
    /// </summary>
    private bool MentionsFolder(string text, string folder) =>
        folder.Length > 1
        && Regex
            .Matches(text, $@"(?<![\w.-]){Regex.Escape(folder)}(?![\w.-])(/(?<below>[\w.@-]+)(?<deeper>/?))?")
            .Any(match =>
                !match.Groups["below"].Success
                || (
                    match.Groups["deeper"].Length == 0
                    && !Directory.Exists(Path.Combine(root, $"{folder[1..]}/{match.Groups["below"].Value}"))
                )
            );

    private IEnumerable<string> FilesAt(string location) =>
        File.Exists(Path.Combine(root, location)) ? [Path.Combine(root, location)] : Files(location);

    private IEnumerable<string> Files(string folder) =>
        Directory.Exists(Path.Combine(root, folder)) ? Directory.EnumerateFiles(Path.Combine(root, folder)) : [];

    private IEnumerable<string> Folders(string folder) =>
        Directory.Exists(Path.Combine(root, folder)) ? Directory.EnumerateDirectories(Path.Combine(root, folder)) : [];

    private static IEnumerable<(int Number, string Text)> Numbered(string file) =>
        Read(file).Split('\n').Select((line, i) => (i + 1, line));

    /// <summary>
    /// Reads a small text file. Returns an empty string for binaries, for unreadable files, and for devices and pipes, which
    /// could block.
    /// </summary>
    private static string Read(string path)
    {
        try
        {
            var file = File.ResolveLinkTarget(path, returnFinalTarget: true) as FileInfo ?? new FileInfo(path);
            var isText = FileStat.FromPath(file.FullName) is { IsFile: true } && file.Length is > 0 and <= MaxFileBytes;
            return isText && File.ReadAllText(file.FullName) is var text && !text.Contains('\0', StringComparison.Ordinal)
                ? text
                : "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    [GeneratedRegex(@"(docker|podman)[ -]compose\b.*\b(up|start|restart)\b", RegexOptions.CultureInvariant)]
    private static partial Regex Compose();

    [GeneratedRegex(@"^Restart=(?!no\s*$)", RegexOptions.CultureInvariant | RegexOptions.Multiline)]
    private static partial Regex Restarts();

    [GeneratedRegex(
        @"^ExecStart=.*\bup\b.*(\s-d\b|--detach)|^Type=oneshot",
        RegexOptions.CultureInvariant | RegexOptions.Multiline
    )]
    private static partial Regex Detached();
}
