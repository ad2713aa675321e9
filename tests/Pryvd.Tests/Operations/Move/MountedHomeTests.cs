using Pryvd.Operations.Work;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S1: a home that cannot be renamed is not moved, and this is detected before the instance is stopped.</summary>
public sealed class MountedHomeTests
{
    [Fact]
    public void A_mounted_disk_is_no_home_that_can_be_put_aside_and_a_folder_is()
    {
        using var folder = new TemporaryFolder();
        Assert.Contains("unmount the disk", MountedHome.Problem("/proc"), StringComparison.Ordinal);
        Assert.Null(MountedHome.Problem(folder.Path));
        Assert.Null(MountedHome.Problem(folder.In("missing")));
    }
}
