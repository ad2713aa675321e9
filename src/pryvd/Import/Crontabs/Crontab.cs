using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;
using Pryvd.Specs.Units;

namespace Pryvd.Specs.Crontabs;

/// <summary>Converts a crontab to component files, one per entry.</summary>
public static partial class Crontab
{
    private const string Shell = "SHELL";
    private const string Mail = "MAILTO";
    private const string Zone = "CRON_TZ";

    /// <summary>The folder in which packages install their crontabs.</summary>
    private const string PackageFolder = "/cron.d/";

    /// <summary>The variables that cron itself interprets.</summary>
    private static readonly string[] CronVariables =
    [
        Shell,
        Mail,
        Zone,
        "MAILFROM",
        "CONTENT_TYPE",
        "CONTENT_TRANSFER_ENCODING",
        "RANDOM_DELAY",
    ];

    public static bool IsCrontab(string text) => CrontabParser.IsCrontab(text);

    /// <summary>Whether the text has only comments and variables, like a crontab whose entries are all disabled.</summary>
    public static bool IsBlank(string text) => CrontabParser.FirstStatement(text) is null;

    /// <summary>Imports a crontab.</summary>
    /// <param name="file">The file path, used in messages to the user.</param>
    /// <param name="text">A user crontab, or a system crontab in which each line names a user.</param>
    /// <param name="environment">Provides the machine's users and time zone.</param>
    public static ImportedComponents Import(string file, string text, ComposeEnvironment environment)
    {
        var (entries, unknown) = CrontabParser.Read(text);
        if (ImportedComponents.ValidateCount(file, entries.Count) is { } fault)
        {
            return new ImportedComponents([], [], fault);
        }

        var accounts = new Accounts(environment);
        var path = file.StartsWith('/') ? file : $"{environment.Folder}/{file}";
        var (hasUsers, owner) = (HasUsers(path), OwnerOf(path, environment));
        var (notes, names) = (
            new ImportNotes(file, _ => null),
            new CronNames(
                path.Contains(PackageFolder, StringComparison.Ordinal) ? Paths.FileName(path) : "",
                hasUsers ? "crontab" : $"{owner}-crontab"
            )
        );
        if (!hasUsers && entries.Count > 0 && entries.All(entry => accounts.Find(entry.Split().First) is not null))
        {
            notes.Add(
                new ImportNote(
                    file,
                    entries[0].Line,
                    entries[0].Split().First,
                    "is treated as the program of this line, as in a user crontab. If this word is a user name, import "
                        + "the file from its system location, /etc/crontab or /etc/cron.d"
                )
            );
        }

        unknown
            .ToList()
            .ForEach(line =>
                notes.Add(new ImportNote(file, line, "line", "is neither a variable nor a valid cron entry, and was skipped"))
            );
        return new ImportedComponents([.. entries.Select(entry => Component(entry))], notes.All(), null);

        ImportedComponent Component(CronEntry entry)
        {
            var (user, command) = hasUsers ? entry.Split() : (owner, entry.Command);
            var name = names.Allocate(CronEntry.SplitInput(command).Line, entries.Count == 1);
            var component = Write(name, entry, command, user, accounts.Find(user)?.Home, environment, advice =>
                notes.Add(new ImportNote(file, entry.Line, name, advice))
            );
            if (entry.Variables.GetValueOrDefault(Mail) is { Length: > 0 } address)
            {
                notes.Add(
                    new ImportNote(
                        file,
                        entry.Line,
                        Mail,
                        $"output is not mailed to {Model.Clip.To(address, 64)}; 'pryvd logs' shows it, and 'pryvd status' lists failed runs"
                    )
                );
            }

            notes.Add(
                new ImportNote(
                    file,
                    entry.Line,
                    "line",
                    "delete this line from the crontab when you apply the component, or the command runs twice"
                )
            );
            ImportNotes
                .RejectionsOf(component.Document)
                .ForEach(advice => notes.Add(new ImportNote(file, entry.Line, name, advice)));
            return component;
        }
    }

    /// <summary>Whether the file is a system crontab, which names a user before each command.</summary>
    private static bool HasUsers(string path) =>
        path.EndsWith("/etc/crontab", StringComparison.Ordinal) || path.Contains(PackageFolder, StringComparison.Ordinal);

    /// <summary>
    /// Returns the owner of a user crontab: the file name if the file is in cron's folder, otherwise the current user.
    /// </summary>
    private static string OwnerOf(string path, ComposeEnvironment environment) =>
        path.Contains("/cron/", StringComparison.Ordinal)
            ? Paths.FileName(path)
            : environment.Variable("USER") ?? environment.Variable("LOGNAME") ?? Accounts.Root;

    private static ImportedComponent Write(
        string name,
        CronEntry entry,
        string command,
        string user,
        string? home,
        ComposeEnvironment environment,
        Action<string> addNote
    )
    {
        var component = new ComponentFileWriter();
        component.Add("component", name);
        Times(component, entry, environment.TimeZone, addNote);
        component.Add(
            "command",
            [entry.Variables.GetValueOrDefault(Shell) ?? "/bin/sh", "-c", ComposeInterpolator.ForComponent(Script(command))]
        );
        Environment(component, entry, home);
        component.Add("user", user == Accounts.Root ? null : user);
        LocalNodeConstraint.Write(component, environment, addNote);
        return new ImportedComponent(component.Document);
    }

    private static void Times(ComponentFileWriter component, CronEntry entry, string machineZone, Action<string> addNote)
    {
        if (entry.Times.Equals(CronEntry.Reboot, StringComparison.OrdinalIgnoreCase))
        {
            component.Add("run", "each_boot");
            component.Group("restart", () => component.Add("retries", 0));
            addNote(
                "@reboot: the command also runs once when the component is applied; for a long-running program, remove "
                    + "'run' and 'retries'"
            );
            return;
        }

        UnitTimer.Write(component, entry.Times, entry.Variables.GetValueOrDefault(Zone) ?? machineZone);
        if (CronSchedule.Validate(new ScheduleSpec(entry.Times, ScheduleSpec.Utc)) is { } error)
        {
            addNote(error);
        }
    }

    private static void Environment(ComponentFileWriter component, CronEntry entry, string? home)
    {
        var variables = entry
            .Variables.Where(variable => !CronVariables.Contains(variable.Key))
            .ToDictionary(StringComparer.Ordinal);
        variables.TryAdd("PATH", "/usr/bin:/bin");
        if (home is not null)
        {
            variables.TryAdd("HOME", home);
        }

        component.Group("environment", () =>
            variables
                .OrderBy(variable => variable.Key, StringComparer.Ordinal)
                .ToList()
                .ForEach(variable => component.Add(variable.Key, ComposeInterpolator.ForComponent(variable.Value)))
        );
    }

    /// <summary>
    /// Wraps a command in a script that mimics cron. The script starts in the user's home directory. It also waits for background
    /// processes, which pryvd would otherwise stop when the command exits.
    /// </summary>
    private static string Script(string command)
    {
        var (line, input) = CronEntry.SplitInput(command);
        var script = input is null ? $"cd; {line}" : $"cd\n{{\n{line}\n}} <<'END'\n{input}\nEND";
        return Background().IsMatch(line) ? $"{script}\nwait" : script;
    }

    [GeneratedRegex(@"(?<![&>|<\\])&(?![&>])(?=\s|\)|\z)", RegexOptions.CultureInvariant)]
    private static partial Regex Background();
}
