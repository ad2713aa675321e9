using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>The pending updates of a machine, and its package problems. Reasons are worded to fit into a sentence.</summary>
internal sealed record PackageFindings
{
    /// <summary>The packages whose security updates a window would install.</summary>
    public IReadOnlyList<string> Updates { get; init; } = [];

    /// <summary>Whether those updates restart the container engine, or are known to need a reboot.</summary>
    public bool NeedsDrain { get; init; }

    /// <summary>Why the package manager needs a repair.</summary>
    public string? Damage { get; init; }

    /// <summary>Why the machine needs a reboot. Empty for /run/reboot-required, which has an alert of its own.</summary>
    public string? Reboot { get; init; }

    /// <summary>Set if the last boot did not use the newest kernel, so that another reboot would not help.</summary>
    public string? UnbootedKernel { get; init; }

    /// <summary>The updates that no window installs, and the repositories that could not be checked.</summary>
    public IReadOnlyList<string> Omissions { get; init; } = [];

    /// <summary>All processes of the machine that use a file which a package has replaced.</summary>
    public IReadOnlyList<int> OutdatedPids { get; init; } = [];

    /// <summary>The instances to which some of those processes belong.</summary>
    public IReadOnlyList<InstanceId> OutdatedInstances { get; init; } = [];

    /// <summary>Why pryvd cannot update the machine.</summary>
    public string? Unmanaged { get; init; }

    /// <summary>The result of an inspection: one of <see cref="PackageCodes"/>, or empty if a window can do nothing.</summary>
    public string Code =>
        this switch
        {
            { Unmanaged: not null } => PackageCodes.Unmanaged,
            { Damage: not null } => PackageCodes.Repair,
            { NeedsDrain: true } or { Reboot: not null, Updates.Count: > 0 } => PackageCodes.Drain,
            { Updates.Count: > 0 } => PackageCodes.Updates,
            { Reboot: not null } => PackageCodes.Reboot,
            { OutdatedInstances.Count: > 0 } => PackageCodes.Restart,
            _ => "",
        };

    /// <summary>Describes everything except for waiting updates and /run/reboot-required. Empty if nothing else is wrong.</summary>
    public string DescribeProblems()
    {
        var instances = JobMessages.Names([.. OutdatedInstances.Select(instance => $"{instance}")]);
        string?[] problems =
        [
            Unmanaged,
            Damage,
            Reboot is { Length: > 0 } ? $"it needs a reboot, because {Reboot}" : null,
            UnbootedKernel,
            instances.Length > 0 ? $"{instances} must restart, because an update has replaced a program or a library" : null,
            .. Omissions,
        ];
        return string.Join("; ", problems.OfType<string>());
    }
}
