using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// The ports on which the additional containers of a part receive requests. The port <c>http</c> of <c>web-2</c> is called
/// <c>http/2</c>, and its number is one of the <see cref="Assignment.SparePorts"/>.
/// </summary>
internal static class CopyPorts
{
    /// <summary>Further ports lead only to the first container, so that a published range does not use up the node's ports.</summary>
    private const int MaxPerCopy = 8;

    /// <summary>Returns the ports that the additional containers of all parts need.</summary>
    public static IEnumerable<PortSpec> For(ComponentSpec spec) =>
        from part in spec.Parts
        where part is { Count: > 1, Image: not null, Network: "" } && spec.Cloned is not { IsIsolated: true }
        from port in spec.Ports.Where(port => port.Part == part.Name && port.Inside is not null).Take(MaxPerCopy)
        from copy in Enumerable.Range(2, part.Count - 1)
        select port with
        {
            Name = NameOf(port.Name, copy),
            Fixed = null,
        };

    /// <summary>Returns the ports that a decision must assign. Old log entries give the copies no ports.</summary>
    public static IReadOnlyList<PortSpec> ExpectedIn(IReadOnlyDictionary<string, int> assigned, ComponentSpec spec) =>
        [.. StandIns.WithSparePorts(spec), .. For(spec).Where(port => assigned.ContainsKey(port.Name))];

    public static string NameOf(string port, int copy) =>
        copy == 1 ? port : string.Create(CultureInfo.InvariantCulture, $"{port}/{copy}");

    /// <summary>Returns the numbers of a port in the instance's additional containers, and whether each one is serving.</summary>
    public static IEnumerable<(int Number, bool Serves)> NumbersOf(ComponentTables running, Assignment assignment, string port)
    {
        for (var copy = 2; assignment.SparePorts.TryGetValue(NameOf(port, copy), out var number); copy++)
        {
            yield return (number, running.ServedPort(assignment, NameOf(port, copy)) == number);
        }
    }

    /// <summary>Returns the numbers on which the containers of an instance serve a port.</summary>
    public static IEnumerable<int> Served(ComponentTables running, Assignment assignment, string port)
    {
        var copies = NumbersOf(running, assignment, port).Where(copy => copy.Serves).Select(copy => copy.Number);
        return running.ServedPort(assignment, port) is { } first ? copies.Prepend(first) : copies;
    }

    /// <summary>Gives the assignment of an additional container its own ports in place of the first container's.</summary>
    public static Assignment Assign(Assignment process, string part)
    {
        var name = process.Instance.Part;
        var copy = int.Parse(name.AsSpan(part.Length + 1), CultureInfo.InvariantCulture);
        var numbers = new SortedDictionary<string, int>(process.Ports.ToDictionary(), StringComparer.Ordinal);
        var ports = process.Spec.Ports.ToList();
        for (var i = 0; i < ports.Count; i++)
        {
            if (ports[i].Part == part && process.SparePorts.TryGetValue(NameOf(ports[i].Name, copy), out var number))
            {
                numbers[ports[i].Name] = number;
                ports[i] = ports[i] with { Part = name, Fixed = null, Exposure = PortExposure.Default };
            }
        }

        return process with
        {
            PartCopy = copy,
            Ports = numbers,
            Spec = process.Spec with { Ports = ports },
        };
    }
}
