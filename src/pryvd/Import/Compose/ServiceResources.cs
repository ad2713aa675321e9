using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>Converts the limits, reservations and placement of a service to component settings.</summary>
internal static partial class ServiceResources
{
    private const int DefaultCpuPeriodMicroseconds = 100_000;

    public static void Write(Service service, ComposeSection deploy, ComponentFileWriter component)
    {
        var keys = service.Keys;
        var resources = deploy.Child("resources");
        var (limits, reserved) = (resources.Child("limits"), resources.Child("reservations"));
        Group(component, "resources", Cpu(reserved, "cpus"), Memory(reserved, "memory") ?? Memory(keys, "mem_reservation"), null);
        Group(
            component,
            "limits",
            Cpu(limits, "cpus") ?? Cpu(keys, "cpus") ?? Quota(keys),
            Memory(limits, "memory") ?? Memory(keys, "mem_limit"),
            Tasks(limits.Number("pids") ?? keys.Number("pids_limit"))
        );
        limits.NoteUnusedKeys("deploy.resources.limits.");
        reserved.NoteUnusedKeys("deploy.resources.reservations.");
    }

    private static void Group(ComponentFileWriter component, string key, string? cpu, string? memory, string? tasks)
    {
        if ((cpu ?? memory ?? tasks) is not null)
        {
            component.Group(key, () =>
            {
                component.AddUnquoted("cpu", cpu);
                component.AddUnquoted("memory", memory);
                component.Add("tasks", tasks);
            });
        }
    }

    private static string? Cpu(ComposeSection from, string key) => from.Amount(key, ComposeUnits.Cpu, "a number of cores");

    /// <summary>Converts a CPU quota, given in microseconds per period, to cores.</summary>
    private static string? Quota(ComposeSection keys)
    {
        var (quota, period) = (Number(keys, "cpu_quota"), Number(keys, "cpu_period"));
        return quota > 0
            ? ComposeUnits.Cpu(
                (quota / (period > 0 ? period : DefaultCpuPeriodMicroseconds)).ToString("0.######", CultureInfo.InvariantCulture)
            )
            : null;
    }

    private static decimal Number(ComposeSection keys, string key) =>
        decimal.TryParse(keys.Number(key), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string? Memory(ComposeSection from, string key) => from.Amount(key, ComposeUnits.Size, "a size");

    /// <summary>-1 and 0 mean no limit, so they become the kernel's maximum. Without a value, the engine's default applies.</summary>
    private static string? Tasks(string? pids) => pids is "0" or "-1" ? $"{Model.Components.SpecLimits.MaxTasks}" : pids;

    /// <summary>Writes the placement constraints of services that run on the same node.</summary>
    public static void Constraints(IEnumerable<ComposeSection> deploys, ComponentFileWriter component)
    {
        var known = deploys.SelectMany(deploy => ReadConstraints(deploy.Child("placement"))).Distinct().ToList();
        if (known.Count > 0)
        {
            component.At = deploys.First(deploy => deploy.Peek("placement") is not null).PositionOf("placement");
            component.Group("constraints", () => known.ForEach(constraint => component.Item(() => Write(constraint))));
        }

        void Write((string Tag, string Key, string Value) constraint)
        {
            component.Add("tag", constraint.Tag);
            component.Add(constraint.Key, constraint.Value);
        }
    }

    private static List<(string Tag, string Key, string Value)> ReadConstraints(ComposeSection placement)
    {
        var known = new List<(string Tag, string Key, string Value)>();
        foreach (var text in placement.Strings("constraints"))
        {
            var match = Constraint().Match(text);
            if (match.Success)
            {
                var tag = match.Groups["tag"].Success ? match.Groups["tag"].Value : "node";
                known.Add((tag, match.Groups["sign"].Value == "==" ? "is" : "not", match.Groups["value"].Value));
            }
            else
            {
                placement.AddNote(
                    "constraints",
                    $"'{Model.Clip.To(text, 64)}' has no equivalent in pryvd; tag the nodes with 'pryvd node tag', and "
                        + "require that tag with 'node.labels.KEY == VALUE'"
                );
            }
        }

        placement.NoteUnusedKeys("deploy.placement.");
        return known;
    }

    [GeneratedRegex(
        @"^\s*node\.(?:hostname|labels\.(?<tag>[\w.-]+))\s*(?<sign>==|!=)\s*(?<value>\S.*?)\s*\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Constraint();
}
