using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>Copies the systemd settings that have no pryvd equivalent to the component's 'unit' section.</summary>
/// <param name="isJob">Whether the unit runs to completion.</param>
/// <param name="group">
/// The primary group of the unit's user. A group setting with this value is omitted, because it is the default.
/// </param>
internal sealed partial class UnitPassthrough(
    UnitSettings unit,
    UnitManager manager,
    bool isJob,
    string group,
    ComposeEnvironment environment
)
{
    private const string WorkingDirectory = "WorkingDirectory";
    private const string ExecStartPre = "ExecStartPre";

    /// <summary>
    /// The systemd settings that are not copied for a one-shot unit. Each either has no effect there or is handled by the
    /// generated script.
    /// </summary>
    private static readonly HashSet<string> ServiceOnlySettings =
    [
        "Type",
        "PIDFile",
        "GuessMainPID",
        "BusName",
        "NotifyAccess",
        "WatchdogSec",
        ExecStartPre,
        "ExecStartPost",
        "ExecReload",
        "ExecStop",
        "ExecStopPost",
        "ExecCondition",
        "TimeoutStartSec",
        "KillMode",
    ];

    /// <summary>Settings for folders whose paths differ between user units and system units.</summary>
    private static readonly Dictionary<string, char> Folders = new()
    {
        ["RuntimeDirectory"] = 't',
        ["StateDirectory"] = 'S',
        ["CacheDirectory"] = 'C',
        ["LogsDirectory"] = 'L',
        ["ConfigurationDirectory"] = 'E',
    };

    public void Write(ComponentFileWriter component)
    {
        var passthrough = PassthroughSettings().ToList();
        if (passthrough.Count == 0)
        {
            return;
        }

        component.Group("unit", () =>
        {
            foreach (var (name, values) in passthrough)
            {
                if (values is [var only])
                {
                    Write(component, name, only);
                }
                else
                {
                    component.Add(name, values);
                }
            }
        });
    }

    /// <summary>Writes a setting, with systemd Booleans converted to YAML.</summary>
    private static void Write(ComponentFileWriter component, string name, string text)
    {
        if (text is "yes" or "true" or "on" or "no" or "false" or "off")
        {
            component.Add(name, text is "yes" or "true" or "on");
        }
        else
        {
            component.Add(name, text);
        }
    }

    private IEnumerable<(string Name, IReadOnlyList<string> Texts)> PassthroughSettings()
    {
        var mkdirCommands = manager.Owner is null
            ? []
            : Folders
                .SelectMany(folder =>
                    unit.Take(folder.Key)
                        .SelectMany(unit.Tokens)
                        .Select(name => $"/usr/bin/mkdir -p {manager.FolderOf(folder.Value)}/{name}")
                )
                .ToList();
        var names = unit
            .Names.Where(SystemdSettings.All.Contains)
            .Concat(mkdirCommands.Count > 0 ? [ExecStartPre] : [])
            .Distinct();
        foreach (
            var name in names.Where(name =>
                !(isJob && ServiceOnlySettings.Contains(name)) && !(manager.Owner is not null && Folders.ContainsKey(name))
            )
        )
        {
            var settings = unit.Take(name);
            var values = (SystemdSettings.IsList(name) ? settings : settings.TakeLast(1))
                .Where(setting => IsNeeded(name, setting.Value))
                .Select(unit.ExpandForUnit);
            IReadOnlyList<string> all = [.. name == ExecStartPre ? mkdirCommands : [], .. values];
            if (all.Count > 0)
            {
                NoteDifferences(name, all[^1]);
                yield return (name, [.. all.Select(ComposeInterpolator.ForComponent)]);
            }
        }

        if (unit.Text(WorkingDirectory) is null)
        {
            // Keep the working directory that the program had under systemd. Otherwise it would start in pryvd's data folder and
            // would not find its files.
            yield return (WorkingDirectory, [manager.Owner?.Home ?? "/"]);
        }

        if (!unit.Names.Contains("TimeoutStartSec") && !isJob && unit.Take("TimeoutSec") is [.., var both])
        {
            yield return ("TimeoutStartSec", [unit.ExpandForUnit(both)]);
        }
    }

    private void NoteDifferences(string name, string text)
    {
        if (name is "StandardOutput" or "StandardError")
        {
            unit.AddNote(
                name,
                $"the program's output goes to '{Model.Clip.To(text, 64)}' as before, so 'pryvd logs' does not show it"
            );
        }
        else if (
            name == "LimitNOFILE"
            && MachineInfo.MaxOpenFiles(environment) is { } max
            && text.Split(':')
                .Any(part => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var files) && files > max)
        )
        {
            unit.AddNote(name, $"the value is higher than this machine allows, so systemd lowers the limit to {max}");
        }
    }

    /// <summary>Whether a setting must be written. Returns false if the value equals the component default.</summary>
    private bool IsNeeded(string name, string value) =>
        name switch
        {
            "Type" => value is "forking" or "notify" or "notify-reload" or "dbus",
            SystemdSettings.Stop => !UnitSignals.IsKill(value, out _),
            "Group" => value != group,
            "StandardOutput" or "StandardError" => OwnOutput().IsMatch(value),
            _ => true,
        };

    [GeneratedRegex("^(file|append|truncate|null|tty|fd|socket)", RegexOptions.CultureInvariant)]
    private static partial Regex OwnOutput();
}
