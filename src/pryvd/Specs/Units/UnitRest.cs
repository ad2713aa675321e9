using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// Writes the settings that a component keeps under their systemd names, because component files have no equivalent for them.
/// </summary>
/// <param name="isJob">Whether the unit runs to completion.</param>
/// <param name="group">The user's primary group, which does not need to be written.</param>
internal sealed partial class UnitRest(UnitSettings unit, UnitManager manager, bool isJob, string group, ComposeSurroundings around)
{
    private const string WorkingDirectory = "WorkingDirectory";
    private const string Before = "ExecStartPre";

    /// <summary>Settings that are omitted for a job, because its script covers them or they have no effect on it.</summary>
    private static readonly HashSet<string> OfServices =
        ["Type", "PIDFile", "GuessMainPID", "BusName", "NotifyAccess", "WatchdogSec", Before, "ExecStartPost", "ExecReload", "ExecStop", "ExecStopPost", "ExecCondition", "TimeoutStartSec", "KillMode"];

    /// <summary>Folder settings that resolve to different paths in a user manager than in the system manager.</summary>
    private static readonly Dictionary<string, char> Folders = new() { ["RuntimeDirectory"] = 't', ["StateDirectory"] = 'S', ["CacheDirectory"] = 'C', ["LogsDirectory"] = 'L', ["ConfigurationDirectory"] = 'E' };

    public void Write(ComponentText component)
    {
        var kept = Kept().ToList();
        if (kept.Count == 0)
        {
            return;
        }

        component.Group("unit", () =>
        {
            foreach (var (name, texts) in kept)
            {
                if (texts is [var only])
                {
                    Write(component, name, only);
                }
                else
                {
                    component.Add(name, texts);
                }
            }
        });
    }

    /// <summary>Writes a setting, with systemd Booleans converted to YAML.</summary>
    private static void Write(ComponentText component, string name, string text)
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

    private IEnumerable<(string Name, IReadOnlyList<string> Texts)> Kept()
    {
        var made = manager.Person is null ? [] : Folders.SelectMany(folder => unit.Of(folder.Key).SelectMany(unit.Words).Select(name => $"/usr/bin/mkdir -p {manager.FolderOf(folder.Value)}/{name}")).ToList();
        var names = unit.Names.Where(SystemdSettings.All.Contains).Concat(made.Count > 0 ? [Before] : []).Distinct();
        foreach (var name in names.Where(name => !(isJob && OfServices.Contains(name)) && !(manager.Person is not null && Folders.ContainsKey(name))))
        {
            var settings = unit.Of(name);
            var texts = (SystemdSettings.IsList(name) ? settings : settings.TakeLast(1)).Where(setting => Means(name, setting.Value)).Select(unit.Again);
            IReadOnlyList<string> all = [.. name == Before ? made : [], .. texts];
            if (all.Count > 0)
            {
                NoteDifferent(name, all[^1]);
                yield return (name, [.. all.Select(Texts.ForComponent)]);
            }
        }

        if (unit.Text(WorkingDirectory) is null)
        {
            // By default an instance starts in its own folder, where the program would not find the files that it wrote under
            // systemd.
            yield return (WorkingDirectory, [manager.Person?.Home ?? "/"]);
        }

        if (!unit.Names.Contains("TimeoutStartSec") && !isJob && unit.Of("TimeoutSec") is [.., var both])
        {
            yield return ("TimeoutStartSec", [unit.Again(both)]);
        }
    }

    private void NoteDifferent(string name, string text)
    {
        if (name is "StandardOutput" or "StandardError")
        {
            unit.Note(name, $"output goes to '{Model.Clip.To(text, 64)}' as before, so 'pryvd logs' does not show it");
        }
        else if (name == "LimitNOFILE" && MachineFacts.MostFiles(around) is { } most && text.Split(':').Any(part => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var files) && files > most))
        {
            unit.Note(name, $"is more than this machine allows, so systemd lowers it to {most}");
        }
    }

    /// <summary>Returns false for a value that a component has by default.</summary>
    private bool Means(string name, string value) => name switch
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
