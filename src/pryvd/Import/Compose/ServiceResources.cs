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

    public static void Constraints(ComposeSection deploy, ComponentFileWriter component)
    {
        var placement = deploy.Child("placement");
        var known = placement.Strings("constraints").Select(text => (Text: text, Match: Constraint().Match(text))).ToList();
        if (known.Any(item => item.Match.Success))
        {
            component.Group("constraints", () => known
                    .Where(item => item.Match.Success)
                    .ToList()
                    .ForEach(item =>
                        component.Item(() =>
                        {
                            component.Add("tag", item.Match.Groups["tag"] is { Success: true } tag ? tag.Value : "node");
                            component.Add(
                                item.Match.Groups["sign"].Value == "==" ? "is" : "not",
                                item.Match.Groups["value"].Value
                            );
                        })
                    ));
        }

        foreach (var (text, _) in known.Where(item => !item.Match.Success))
        {
            placement.AddNote(
                "constraints",
                $"'{Model.Clip.To(text, 64)}' has no equivalent in pryvd; tag the nodes with 'pryvd node tag', and "
                    + "require that tag under 'constraints'"
            );
        }

        placement.NoteUnusedKeys("deploy.placement.");
    }

    [GeneratedRegex(
        @"^\s*node\.(?:hostname|labels\.(?<tag>[\w.-]+))\s*(?<sign>==|!=)\s*(?<value>\S.*?)\s*\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Constraint();
}
