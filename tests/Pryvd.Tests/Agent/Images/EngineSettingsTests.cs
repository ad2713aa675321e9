using System.Text.Json;
using Pryvd.Agent.Images;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Agent.Images;

/// <summary>Tests the errors for engines that cannot run containers as their component files specify.</summary>
public sealed class EngineSettingsTests
{
    [Fact]
    public void Docker_that_gives_users_other_numbers_is_refused_with_the_way_out()
    {
        NodeImages.RequireOwnNumbers(null);
        NodeImages.RequireOwnNumbers(JsonElement.Parse("""{"SecurityOptions":["name=seccomp,profile=default","name=cgroupns"]}"""));
        NodeImages.RequireOwnNumbers(JsonElement.Parse("""{"SecurityOptions":null}"""));

        var refusal = Assert.Throws<EngineException>(() => NodeImages.RequireOwnNumbers(JsonElement.Parse("""{"SecurityOptions":["name=seccomp,profile=default","name=userns"]}""")));
        Assert.Contains("userns-remap", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("/etc/docker/daemon.json", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("payload does not match any of the supported image formats:\n * oci: x\n * docker-archive: writing blob: (write /root/ballast: no space left on device)")]
    [InlineData("Error processing tar file(exit status 1): write /root/ballast: no space left on device")]
    public void A_full_disk_is_said_in_few_words(string words) => Assert.Equal("write /root/ballast: no space left on device", NodeImages.FaultOf(words));
}
