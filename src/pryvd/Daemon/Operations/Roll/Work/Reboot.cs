using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Reboots the machine. This is the only code in pryvd that does so.</summary>
/// <param name="isService">Whether systemd runs this daemon and will therefore start it again after the reboot.</param>
internal sealed class Reboot(IDriver driver, bool isService)
{
    private static readonly TimeSpan SystemctlTimeout = TimeSpan.FromSeconds(30);
    private static readonly Dictionary<string, string> Variables = new() { ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin" };

    /// <summary>
    /// An id that changes with every boot or container restart. The start time of process 1 is included because containers share
    /// the kernel's boot id.
    /// </summary>
    public static string BootIdentity { get; } =
        string.Create(CultureInfo.InvariantCulture, $"{ProcessTable.BootId}.{ProcessTable.Find(1)?.StartTicks}");

    /// <summary>Runs when the machine is back, and may fail the task.</summary>
    public Func<WorkRequest, CancellationToken, Task> Confirm { get; init; } = (_, _) => Task.CompletedTask;

    public WorkKind Kind => new(JobWork.Reboot, (request, _) => RunAsync(request));

    /// <summary>
    /// Triggers the reboot. The job task completes when the restarted daemon detects the new boot. A reboot cannot be undone, so
    /// a cancelled job still waits for it.
    /// </summary>
    private async Task<string> RunAsync(WorkRequest request)
    {
        if (!request.IsResumed)
        {
            await TriggerAsync(request.Shutdown);
        }

        await Task.Delay(request.IsAfterBoot ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, TimeProvider.System, request.Shutdown);
        await Confirm(request, request.Shutdown);
        return "the machine was restarted";
    }

    private async Task TriggerAsync(CancellationToken cancel)
    {
        if (!isService)
        {
            throw new WorkException(
                "the daemon is not a systemd service here, so it would not start after a reboot; reboot the machine manually"
            );
        }

        var systemctl = ExecutablePath.Find("systemctl", "/", Variables["PATH"]);
        var outcome = await new BoundedCommand([systemctl, "reboot"], Variables, "/")
        {
            Driver = driver,
            Timeout = SystemctlTimeout,
            MaxOutput = 4_096,
        }.RunAsync(cancel);
        if (outcome.ExitCode != 0)
        {
            throw new WorkException(
                $"'systemctl reboot' failed{(outcome.ExitCode is { } code ? $" with exit code {code}" : " to finish in time")}"
            );
        }
    }
}
