using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>R10: the version of a canary is verified on its node.</summary>
public sealed class VerifiedVersionTests
{
    [Fact]
    public void A_version_is_verified_once_and_not_again_after_a_daemon_restart()
    {
        var world = Make.Running();
        Assert.Equal(0, world.Verified);

        Verify(world);
        Assert.Equal(
            (InstanceState.Healthy, StatusReason.Verified.Sentence()),
            (world.Status(Make.Core0)!.State, world.Status(Make.Core0)!.Detail)
        );
        world.RestartDaemon();
        world.RunFor(20_000);
        Assert.Equal((1, StatusReason.Verified.Sentence()), (world.Verified, world.Status(Make.Core0)!.Detail));
        Assert.Single(world.Starts);
    }

    [Fact]
    public void An_instance_that_fails_verification_is_unhealthy_and_is_not_restarted()
    {
        var world = Make.Running();
        world.VerifyFault = "the command ended with exit code 1";
        Verify(world);
        world.RunFor(20_000);

        Assert.Equal(
            (InstanceState.Unhealthy, "the project's version was not verified: the command ended with exit code 1"),
            (world.Status(Make.Core0)!.State, world.Status(Make.Core0)!.Detail)
        );
        Assert.Equal((1, 1), (world.Verified, world.Starts.Count));
    }

    [Fact]
    public void A_new_run_is_verified_again()
    {
        var world = Make.Running();
        Verify(world);
        world.Crash(world.Run(Make.Core0)!, 1);
        world.RunFor(20_000);

        Assert.Equal((2, StatusReason.Verified.Sentence()), (world.Verified, world.Status(Make.Core0)!.Detail));
    }

    private static void Verify(World world)
    {
        world.Assign(Make.Core0, (current, _) => current! with { Verify = current!.RunVersion });
        world.RunFor(2_000);
    }
}
