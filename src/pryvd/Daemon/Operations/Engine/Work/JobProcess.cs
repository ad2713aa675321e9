using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs processes for jobs. The processes are started by the same supervisor as instances, so they keep running when the daemon
/// is restarted or upgraded.
/// </summary>
/// <param name="node">The name of this node.</param>
internal sealed class JobProcess(IDriver driver, WorkJournal memory, AgentPaths paths, string node)
{
    private static readonly LogPolicy Logs = new(8 << 20, 2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Many processes end within seconds, and a command waits for several in a row.</summary>
    private static readonly TimeSpan EarlyPollInterval = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan EarlyPhase = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long to keep retrying when pryvd's supervisor (the guard process) does not respond or cannot start the job's process.
    /// </summary>
    private static readonly TimeSpan GuardTimeout = TimeSpan.FromMinutes(2);

    /// <summary>How the process and its children are stopped.</summary>
    public StopPolicy Stop { get; init; } = new("SIGTERM", 30_000);

    /// <summary>
    /// Starts the process for a job task and waits for it to exit. A process that was started before a daemon restart is not
    /// started again.
    /// </summary>
    /// <param name="prepare">Receives a default start request for the process and returns the request to use.</param>
    /// <param name="cancel">Cancelling this token stops the process.</param>
    /// <exception cref="WorkException">The outcome is unknown, or the process could not be started.</exception>
    public async Task<RunEnd> RunAsync(
        WorkRequest request,
        Func<StartRequest, Task<StartRequest>> prepare,
        CancellationToken cancel
    )
    {
        var (instance, number) = (JobWork.RunOf(request.Job.Id), request.Work.AssignedAt);
        var startedAt = Stopwatch.GetTimestamp();
        TimeSpan NextDelay() => Stopwatch.GetElapsedTime(startedAt) < EarlyPhase ? EarlyPollInterval : PollInterval;
        for (var failedAt = 0L; ; await Task.Delay(NextDelay(), TimeProvider.System, request.Shutdown))
        {
            try
            {
                var runs = await driver.ListAsync(request.Shutdown);
                var run = runs.FirstOrDefault(run => run.Instance == instance && run.Run == number);
                if (run?.End is { } end)
                {
                    return end;
                }

                if (run is null && request.IsAfterBoot)
                {
                    throw new WorkException(
                        "the machine was restarted while the command was running, so it is unknown whether the command finished"
                    )
                    {
                        IsLost = true,
                    };
                }

                if (run is null)
                {
                    cancel.ThrowIfCancellationRequested();
                    await ForgetAsync(runs, request.Shutdown);
                    await driver.StartAsync(await prepare(CreateStartRequest(request, instance, number)), request.Shutdown);
                }
                else if (cancel.IsCancellationRequested)
                {
                    await driver.StopAsync(instance, number, Stop, request.Shutdown);
                }

                failedAt = 0;
            }
            catch (Exception failure) when (failure is DriverException or RpcException)
            {
                // The process may have started despite the error, so check again.
                failedAt = failedAt == 0 ? Stopwatch.GetTimestamp() : failedAt;
                if (Stopwatch.GetElapsedTime(failedAt) > GuardTimeout)
                {
                    throw new WorkException(failure.Message) { IsLost = true };
                }
            }
        }
    }

    /// <summary>Tells the process driver to discard its records of exited processes whose results are already stored.</summary>
    public async Task ForgetAsync(CancellationToken cancel) => await ForgetAsync(await driver.ListAsync(cancel), cancel);

    /// <summary>Describes the exit of a successful process.</summary>
    /// <exception cref="WorkException">The process failed, or its exit status is unknown.</exception>
    public static string DescribeOrThrow(RunEnd end)
    {
        if (end.Cause == RunEndCause.Lost)
        {
            throw new WorkException("the command's result is unknown, because the process that supervised it exited")
            {
                IsLost = true,
            };
        }

        return end.ExitCode == 0 ? DescribeExit(end) : throw new WorkException(DescribeExit(end));
    }

    private static string DescribeExit(RunEnd end) =>
        end.ExitCode is { } code
            ? string.Create(CultureInfo.InvariantCulture, $"exit code {code}")
            : string.Create(CultureInfo.InvariantCulture, $"killed by signal {end.Signal}");

    private async Task ForgetAsync(IEnumerable<DriverInstance> runs, CancellationToken cancel)
    {
        var open = memory
            .All.Where(entry => entry.State == WorkState.Running)
            .Select(entry => JobWork.ParseAssignedAt(entry.Id))
            .ToHashSet();
        foreach (var run in runs.Where(run => JobWork.IsRun(run.Instance) && run.End is not null && !open.Contains(run.Run)))
        {
            await driver.ForgetAsync(run.Instance, run.Run, cancel);
        }
    }

    private StartRequest CreateStartRequest(WorkRequest request, InstanceId instance, long number) =>
        new()
        {
            Instance = instance,
            Generation = number,
            Run = number,
            SpecVersion = 0,
            Restart = 0,
            Driver = Driver.Process,
            Command = ["/bin/sh", "-c", request.Work.Command],
            Environment = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["PATH"] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                ["HOME"] = "/root",

                // The command has no terminal, so it must not prompt for input.
                ["DEBIAN_FRONTEND"] = "noninteractive",
                [InstanceVariables.Node] = node,
                ["PRYVD_JOB"] = request.Job.Id.ToString(CultureInfo.InvariantCulture),
            },
            WorkingDirectory = "/",
            User = null,
            Stop = Stop,
            Limits = ResourceLimits.None,
            LogFolder = paths.LogsOf(instance),
            Logs = Logs,
            LeaseEndBootMs = null,
        };
}
