using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S1: a home that cannot be renamed is not moved, and this is detected before the instance is stopped.</summary>
public sealed class MountedHomeTests
{
    [Fact]
    public void A_plain_folder_can_be_set_aside_but_a_mount_point_cannot()
    {
        using var folder = new TemporaryFolder();
        Assert.Contains("unmount the disk", MountedHome.FindError("/proc"), StringComparison.Ordinal);
        Assert.Null(MountedHome.FindError(folder.Path));
        Assert.Null(MountedHome.FindError(folder.In("missing")));
    }
}
