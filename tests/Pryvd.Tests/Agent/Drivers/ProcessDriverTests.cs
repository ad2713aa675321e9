namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Runs the driver contract against child processes of the guard.</summary>
public sealed class ProcessDriverTests : DriverContract
{
    protected override DriverLab NewLab() => new GuardLab();

    [RootFact]
    public async Task A_non_root_process_can_reopen_its_stdout()
    {
        var request = Lab.Shell("echo again > /dev/stdout");
        await Lab.StartAsync(request with { User = "nobody", WorkingDirectory = "/" });
        Assert.Equal(0, (await Lab.EndOf(request)).ExitCode);

        await DriverLab.Until("the output is there", () => Lab.Output(request).Length == 1);
        Assert.Equal(["again"], Lab.Output(request));
    }
}
