using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Snapshots;

/// <summary>A theory that mounts a <see cref="PrivateDisk"/>.</summary>
internal sealed class DiskTheoryAttribute : TheoryAttribute
{
    public DiskTheoryAttribute() =>
        Skip = new ProgramFactAttribute("mkfs.btrfs", asRoot: true).Skip ?? new ProgramFactAttribute("mkfs.xfs").Skip;
}
