using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>
/// Reads and writes the sections of a component spec that control starting, stopping, resource limits and updates.
/// </summary>
internal static class PolicyCodecs
{
    public static readonly RecordCodec<Resources> Resources = new RecordCodec<Resources>(Model.Components.Resources.None)
    {
        IgnoresInheritedDefaults = true,
    }
        .Add(
            "cpu",
            Codecs.Cpu,
            r => r.CpuMillis,
            (r, cpu) => r with { CpuMillis = cpu },
            "cores that one instance needs",
            "0: not counted",
            "cpu_millis",
            isAlwaysStored: true
        )
        .Add(
            "memory",
            Codecs.Memory,
            r => r.MemoryMb,
            (r, memory) => r with { MemoryMb = memory },
            "memory that one instance needs",
            "0: not counted",
            "memory_mb",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<ResourceLimits> Limits = new RecordCodec<ResourceLimits>(ResourceLimits.None)
        .Add(
            "cpu",
            Codecs.Cpu,
            l => l.CpuMillis,
            (l, cpu) => l with { CpuMillis = cpu },
            "maximum number of cores",
            "0: no limit",
            "cpu_millis",
            isAlwaysStored: true
        )
        .Add(
            "memory",
            Codecs.Memory,
            l => l.MemoryMb,
            (l, memory) => l with { MemoryMb = memory },
            "maximum memory; the instance is killed if it uses more",
            "0: no limit",
            "memory_mb",
            isAlwaysStored: true
        )
        .Add(
            "tasks",
            Codecs.Number(0, SpecLimits.MaxTasks),
            l => l.Tasks,
            (l, tasks) => l with { Tasks = tasks },
            "maximum number of processes and threads",
            "0, which uses the driver's default limit",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<RestartPolicy> Restart = new RecordCodec<RestartPolicy>(RestartPolicy.Default)
        .Add(
            "first_delay",
            Codecs.Time,
            r => r.FirstDelayMs,
            (r, ms) => r with { FirstDelayMs = ms, LastDelayMs = Math.Max(ms, r.LastDelayMs) },
            "delay before the first restart after a crash; it doubles with each crash",
            stored: "first_delay_ms",
            isAlwaysStored: true
        )
        .Add(
            "last_delay",
            Codecs.Time,
            r => r.LastDelayMs,
            (r, ms) => r with { LastDelayMs = ms },
            "maximum delay",
            stored: "last_delay_ms",
            isAlwaysStored: true
        )
        .Add(
            "loop_crashes",
            Codecs.Number(1, 1_000),
            r => r.LoopCrashes,
            (r, crashes) => r with { LoopCrashes = crashes },
            "number of crashes within the window that counts as a crash loop",
            isAlwaysStored: true
        )
        .Add(
            "loop_window",
            Codecs.Time,
            r => r.LoopWindowMs,
            (r, ms) => r with { LoopWindowMs = ms },
            "the time window in which crashes are counted",
            stored: "loop_window_ms",
            isAlwaysStored: true
        )
        .Add(
            "unhealthy",
            Codecs.Flag,
            r => r.Unhealthy,
            (r, unhealthy) => r with { Unhealthy = unhealthy },
            "whether an instance that fails its checks is restarted, as after a crash",
            isAlwaysStored: true
        )
        .Add(
            "retries",
            Codecs.NumberOrNone(0, 1_000),
            r => r.Retries,
            (r, retries) => r with { Retries = retries },
            "run-once components only: how often a failed run is retried",
            "unlimited; 0 with a schedule",
            isReleased: true
        );

    public static readonly RecordCodec<StopPolicy> Stop = new RecordCodec<StopPolicy>(StopPolicy.Default)
        .Add(
            "signal",
            Codecs.Text("a signal"),
            s => s.Signal,
            (s, signal) => s with { Signal = signal },
            "signal that asks the instance to stop",
            "SIGTERM, or the image's stop signal",
            isAlwaysStored: true
        )
        .Add(
            "grace",
            Codecs.Time,
            s => s.GraceMs,
            (s, ms) => s with { GraceMs = ms },
            "time after which the instance is killed",
            stored: "grace_ms",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<LogPolicy> Logs = new RecordCodec<LogPolicy>(LogPolicy.Default)
        .Add(
            "file_size",
            Codecs.Size,
            l => l.FileBytes,
            (l, bytes) => l with { FileBytes = bytes },
            "maximum size of one log file",
            stored: "file_bytes",
            isAlwaysStored: true
        )
        .Add(
            "files",
            Codecs.Number(1, 100),
            l => l.Files,
            (l, files) => l with { Files = files },
            "how many files are kept",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<ScheduleSpec> Schedule = new RecordCodec<ScheduleSpec>(
        new ScheduleSpec("", ScheduleSpec.Utc)
    )
    {
        HasShortForm = true,
    }
        .Add(
            "at",
            Codecs.Text("a cron expression, such as 0 3 * * *"),
            s => s.At,
            (s, at) => s with { At = at },
            "minute, hour, day, month and weekday, in cron syntax",
            Field<ScheduleSpec>.Required,
            isAlwaysStored: true
        )
        .Add(
            "zone",
            Codecs.Text("a time zone, such as Europe/Zurich"),
            s => s.Zone,
            (s, zone) => s with { Zone = zone },
            "the time zone of the schedule",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<PrepareStep> Prepare = new RecordCodec<PrepareStep>(
        new PrepareStep([], 5 * 60 * SpecLimits.SecondMs)
    )
    {
        HasShortForm = true,
    }
        .Add(
            "command",
            Codecs.Arguments,
            p => p.Command,
            (p, command) => p with { Command = command },
            "program and arguments",
            Field<PrepareStep>.Required,
            isAlwaysStored: true
        )
        .Add(
            "timeout",
            Codecs.Time,
            p => p.TimeoutMs,
            (p, ms) => p with { TimeoutMs = ms },
            "timeout after which the command is killed",
            stored: "timeout_ms",
            isAlwaysStored: true
        );

    public static readonly RecordCodec<LifecycleCommand> Lifecycle = new RecordCodec<LifecycleCommand>(new LifecycleCommand([]))
    {
        HasShortForm = true,
    }
        .Add(
            "command",
            Codecs.Arguments,
            c => c.Command,
            (c, command) => c with { Command = command },
            "program and arguments",
            Field<LifecycleCommand>.Required,
            isAlwaysStored: true
        )
        .Add(
            "user",
            Codecs.TextOrNone(),
            c => c.User,
            (c, user) => c with { User = user },
            "user in the container",
            "the container's user"
        )
        .Add(
            "environment",
            new MapCodec<string>(Codecs.Word, new MapSchema(new StringSchema("a text"), "a map of names to strings")),
            c => c.Environment,
            (c, environment) => c with { Environment = environment },
            "additional environment variables"
        );

    public static readonly RecordCodec<HookSpec> Hook = new RecordCodec<HookSpec>(new HookSpec([], HookSpec.DefaultTimeoutMs))
    {
        HasShortForm = true,
    }
        .Add(
            "command",
            Codecs.Arguments,
            h => h.Command,
            (h, command) => h with { Command = command },
            "program and arguments",
            Field<HookSpec>.Required,
            isAlwaysStored: true
        )
        .Add(
            "timeout",
            Codecs.Time,
            h => h.TimeoutMs,
            (h, ms) => h with { TimeoutMs = ms },
            "timeout after which the hook is killed and counts as failed",
            stored: "timeout_ms",
            isAlwaysStored: true
        )
        .AddStored("part", Codecs.Word, h => h.Part, (h, part) => h with { Part = part }, isReleased: true);

    public static readonly RecordCodec<UpdatePolicy> Update = new RecordCodec<UpdatePolicy>(UpdatePolicy.Default)
        .Add(
            "parallel",
            Codecs.Number(1, ComponentSpec.MaxCount),
            u => u.Parallel,
            (u, parallel) => u with { Parallel = parallel },
            "how many instances are updated at a time",
            isAlwaysStored: true
        )
        .Add(
            "canary",
            Codecs.Number(0, ComponentSpec.MaxCount),
            u => u.Canary,
            (u, canary) => u with { Canary = canary },
            "how many instances get a new version first; the others wait until that version is verified, or promoted "
                + "by an operator",
            "0; 1 with verify",
            isAlwaysStored: true
        )
        .Add(
            "healthy_for",
            Codecs.Time,
            u => u.HealthyForMs,
            (u, ms) => u with { HealthyForMs = ms },
            "how long an instance must stay healthy before the next is updated",
            stored: "healthy_for_ms",
            isAlwaysStored: true
        )
        .Add(
            "deadline",
            Codecs.Time,
            u => u.DeadlineMs,
            (u, ms) => u with { DeadlineMs = ms },
            "time within which an updated instance must become healthy, or the update fails",
            stored: "deadline_ms",
            isAlwaysStored: true
        )
        .Add(
            "rollback",
            Codecs.Rollback,
            u => u.RollbackScope,
            (u, scope) =>
                u with
                {
                    Rollback = scope != RollbackScope.Nothing,
                    RollsBackData = scope == RollbackScope.Data,
                    AllowsOldCode = scope == RollbackScope.Version,
                },
            "whether a failed update is rolled back automatically; `data` also restores the data from before the "
                + "update, which needs a [standby](standbys.md)",
            "`true`; for a compose project, only [while no data was touched](updates.md#failed-updates)",
            isAlwaysStored: true
        )
        .Add(
            "verify",
            new OptionalCodec<CheckSpec>(CheckCodecs.Verify),
            u => u.Verify,
            (u, verify) => u with { Verify = verify },
            "check that runs once on a healthy canary; the other instances are updated when the check passes",
            isReleased: true
        )
        .Add(
            "drain",
            Codecs.Time,
            u => u.DrainMs,
            (u, ms) => u with { DrainMs = ms },
            "with `start_first`: how long the old process may finish its open requests after the new one has taken over",
            stored: "drain_ms",
            isReleased: true
        )
        .Add(
            "watch_requests",
            Codecs.OptionalFlag,
            u => u.WatchesRequests,
            (u, watches) => u with { WatchesRequests = watches },
            "whether a version is rolled back if clearly more of its requests get a server error",
            "true for a new compose project, otherwise false",
            isReleased: true
        )
        .AddStored(
            "rollback_data",
            Codecs.Flag,
            u => u.RollsBackData,
            (u, data) => u with { RollsBackData = data },
            isReleased: true
        )
        .AddStored("allows_old_code", Codecs.Flag, u => u.AllowsOldCode, (u, allows) => u with { AllowsOldCode = allows });
}
