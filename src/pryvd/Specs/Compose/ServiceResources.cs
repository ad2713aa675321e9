using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>Converts the limits, reservations and placement of a service to component settings.</summary>
internal static partial class ServiceResources
{
    private const int UsualPeriod = 100_000;

    public static void Write(Service service, Section deploy, ComponentText component)
    {
        var keys = service.Keys;
        var resources = deploy.Sub("resources");
        var (limits, reserved) = (resources.Sub("limits"), resources.Sub("reservations"));
        Group(component, "resources", Cpu(reserved, "cpus"), Memory(reserved, "memory") ?? Memory(keys, "mem_reservation"), null);
        Group(component, "limits", Cpu(limits, "cpus") ?? Cpu(keys, "cpus") ?? Quota(keys), Memory(limits, "memory") ?? Memory(keys, "mem_limit"), Tasks(limits.Text("pids") ?? keys.Text("pids_limit")));
        limits.NoteRest("deploy.resources.limits.");
        reserved.NoteRest("deploy.resources.reservations.");
    }

    private static void Group(ComponentText component, string key, string? cpu, string? memory, string? tasks)
    {
        if ((cpu ?? memory ?? tasks) is not null)
        {
            component.Group(key, () =>
            {
                component.Amount("cpu", cpu);
                component.Amount("memory", memory);
                component.Add("tasks", tasks);
            });
        }
    }

    private static string? Cpu(Section from, string key) => from.Amount(key, Amounts.Cpu, "a number of cores");

    /// <summary>Converts a CPU quota, given in microseconds per period, to cores.</summary>
    private static string? Quota(Section keys)
    {
        var (quota, period) = (Number(keys, "cpu_quota"), Number(keys, "cpu_period"));
        return quota > 0 ? Amounts.Cpu((quota / (period > 0 ? period : UsualPeriod)).ToString("0.######", CultureInfo.InvariantCulture)) : null;
    }

    private static decimal Number(Section keys, string key) => decimal.TryParse(keys.Text(key), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string? Memory(Section from, string key) => from.Amount(key, Amounts.Size, "a size");

    /// <summary>-1 and 0 mean no limit.</summary>
    private static string? Tasks(string? pids) => pids is "0" or "-1" ? null : pids;

    public static void Constraints(Section deploy, ComponentText component)
    {
        var placement = deploy.Sub("placement");
        var known = placement.Texts("constraints").Select(text => (Text: text, Match: Constraint().Match(text))).ToList();
        if (known.Any(item => item.Match.Success))
        {
            component.Group("constraints", () => known.Where(item => item.Match.Success).ToList().ForEach(item => component.Item(() =>
            {
                component.Add("tag", item.Match.Groups["tag"] is { Success: true } tag ? tag.Value : "node");
                component.Add(item.Match.Groups["sign"].Value == "==" ? "is" : "not", item.Match.Groups["value"].Value);
            })));
        }

        foreach (var (text, _) in known.Where(item => !item.Match.Success))
        {
            placement.Note("constraints", $"'{Model.Clip.To(text, 64)}' has no equivalent; tag the nodes with 'pryvd node tag', and require that tag under 'constraints'");
        }

        placement.NoteRest("deploy.placement.");
    }

    [GeneratedRegex(@"^\s*node\.(?:hostname|labels\.(?<tag>[\w.-]+))\s*(?<sign>==|!=)\s*(?<value>\S.*?)\s*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Constraint();
}
