using System.Text.Json;
using Pryvd.Agent.Images;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Agent.Images;

/// <summary>Tests the errors for engines that cannot run containers as their component files specify.</summary>
public sealed class EngineSettingsTests
{
    [Fact]
    public void Docker_with_userns_remap_is_rejected_with_advice()
    {
        NodeImages.RequireNoUserRemapping(null);
        NodeImages.RequireNoUserRemapping(
            JsonElement.Parse("""{"SecurityOptions":["name=seccomp,profile=default","name=cgroupns"]}""")
        );
        NodeImages.RequireNoUserRemapping(JsonElement.Parse("""{"SecurityOptions":null}"""));

        var error = Assert.Throws<EngineException>(() =>
            NodeImages.RequireNoUserRemapping(
                JsonElement.Parse("""{"SecurityOptions":["name=seccomp,profile=default","name=userns"]}""")
            )
        );
        Assert.Contains("userns-remap", error.Message, StringComparison.Ordinal);
        Assert.Contains("/etc/docker/daemon.json", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "payload does not match any of the supported image formats:\n * oci: x\n * docker-archive: writing blob: (write /root/ballast: no space left on device)"
    )]
    [InlineData("Error processing tar file(exit status 1): write /root/ballast: no space left on device")]
    public void A_full_disk_is_reported_briefly(string message) =>
        Assert.Equal("write /root/ballast: no space left on device", NodeImages.ExtractDiskError(message));
}
