using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// The hooks that run before and after a backup, to freeze the instance's writes or dump its data. The backup process runs them
/// itself, so writes resume even if the daemon is down. They are passed to it in an environment variable, because they may
/// contain secrets.
/// </summary>
/// <param name="Data">The daemon's data folder, needed to find the guard process that runs the hooks.</param>
/// <param name="Before">The hook that must succeed before anything is saved, or null.</param>
internal sealed partial record SaveHooks(string Instance, string Data, ReadyHook? Before)
{
    private const string Variable = "PRYVD_SAVE_HOOKS";

    /// <summary>Linux limits the length of an environment variable.</summary>
    private const int MaxVariableLength = 120_000;

    /// <summary>The longest pause that the guard allows.</summary>
    private static readonly TimeSpan LongPauseLimit = TimeSpan.FromMinutes(1);

    /// <summary>The hook that always runs at the end, even after a failure, or null.</summary>
    public ReadyHook? After { get; init; }

    /// <summary>
    /// Path of a flag file that exists while the instance's writes are frozen. Null if they are not frozen. If resuming the
    /// writes fails, the file remains and the daemon retries.
    /// </summary>
    public string? Note { get; init; }

    /// <summary>
    /// Maximum time for which the instance's writes may be paused while the last changes to its files are copied.
    /// </summary>
    [JsonPropertyName("Moment")]
    public TimeSpan PauseLimit { get; init; } = TimeSpan.FromMilliseconds(SettingRule.PauseLimitMs.Default);

    /// <summary>Whether a longer pause follows if <see cref="PauseLimit"/> is too short. Frequent backups try again instead.</summary>
    public bool AllowsLongPause { get; init; }

    /// <inheritdoc cref="IBackupHooks.PauseLimits"/>
    [JsonIgnore]
    public IReadOnlyList<TimeSpan> PauseLimits =>
        AllowsLongPause ? [PauseLimit, LongPauseLimit] : [PauseLimit, PauseLimit, PauseLimit];

    /// <summary>Writes resume after this time, even if the backup repository hangs. Null if writes are not frozen.</summary>
    [JsonPropertyName("Longest")]
    public TimeSpan? MaxFreezeTime { get; init; }

    /// <summary>Serializes the hooks as an environment variable.</summary>
    /// <exception cref="WorkException">The value is too long for an environment variable.</exception>
    public KeyValuePair<string, string> ToVariable()
    {
        var json = JsonSerializer.Serialize(this, HookJsonContext.Default.SaveHooks);
        return json.Length <= MaxVariableLength
            ? KeyValuePair.Create(Variable, json)
            : throw new WorkException(
                $"the environment of the hooks of {Instance} has {json.Length} characters, but the limit is {MaxVariableLength}"
            );
    }

    /// <summary>
    /// Reads the hooks from the environment and removes the variable, so that child processes do not see it. Returns null if it
    /// is not set.
    /// </summary>
    public static SaveHooks? Take()
    {
        var json = Environment.GetEnvironmentVariable(Variable);
        Environment.SetEnvironmentVariable(Variable, null);
        return string.IsNullOrEmpty(json) ? null : JsonSerializer.Deserialize(json, HookJsonContext.Default.SaveHooks);
    }

    /// <summary>
    /// Runs <paramref name="save"/> between the 'before' and 'after' hooks. Frozen writes are resumed even if the operation is
    /// cancelled.
    /// </summary>
    /// <param name="driver">Runs the hooks. If null, this process runs them itself.</param>
    /// <exception cref="ResticException">
    /// The hook that runs before the backup failed, or writes were frozen for too long.
    /// </exception>
    public async Task<string> DuringAsync(IDriver? driver, Func<CancellationToken, Task<string>> save, CancellationToken cancel)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        lifetime.CancelAfter(MaxFreezeTime ?? Timeout.InfiniteTimeSpan);
        try
        {
            return await RunBeforeHookAsync(driver, lifetime.Token) is { } error
                ? throw new ResticException(error)
                : await save(lifetime.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ResticException(
                $"the backup of {Instance} was stopped because its writes were frozen for the maximum of "
                    + $"{JobMessages.Time(MaxFreezeTime!.Value)}. The next backup reuses the data that is already saved"
            );
        }
        finally
        {
            await RunAfterHookAsync(driver);
        }
    }

    /// <summary>
    /// Briefly pauses the instance's writes with its 'freeze' hook. Without that hook, pauses all its processes. Writes resume
    /// even after cancellation.
    /// </summary>
    /// <param name="work">The function that finishes copying the files. It is cancelled when the pause limit is reached.</param>
    /// <returns>Why the copied files are not a consistent snapshot, or null if they are consistent.</returns>
    public async Task<string?> HoldAsync(
        IDriver driver,
        TimeSpan limit,
        Func<CancellationToken, Task> work,
        CancellationToken cancel
    )
    {
        try
        {
            return Before is null
                ? await PauseProcessesAsync(driver, limit, work, cancel)
                : await FreezeAsync(driver, limit, work, cancel);
        }
        catch (DriverException failure)
        {
            return failure.Message;
        }
    }

    private async Task<string?> FreezeAsync(
        IDriver driver,
        TimeSpan limit,
        Func<CancellationToken, Task> work,
        CancellationToken cancel
    )
    {
        try
        {
            return await RunBeforeHookAsync(driver, cancel) ?? await RunWithinPauseLimitAsync(limit, work, cancel);
        }
        finally
        {
            await RunAfterHookAsync(driver);
        }
    }

    private async Task<string?> PauseProcessesAsync(
        IDriver driver,
        TimeSpan limit,
        Func<CancellationToken, Task> work,
        CancellationToken cancel
    )
    {
        _ = InstanceId.TryParse(Instance, out var instance);
        var pause = await driver.FreezeAsync(instance, limit, cancel);
        string? timeoutError;
        FreezeResult time;
        try
        {
            timeoutError = await RunWithinPauseLimitAsync(limit, work, cancel);
        }
        finally
        {
            time = await pause.ThawAsync();
        }

        return timeoutError ?? time.Error;
    }

    /// <returns>An error message if the pause limit was exceeded, otherwise null.</returns>
    private async Task<string?> RunWithinPauseLimitAsync(
        TimeSpan limit,
        Func<CancellationToken, Task> work,
        CancellationToken cancel
    )
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        lifetime.CancelAfter(limit);
        try
        {
            await work(lifetime.Token);
            return null;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            var advice = limit < LongPauseLimit ? $" ({SettingRule.PauseLimitMs.Key}). Raise the limit, or keep" : ". Keep";
            return $"the latest writes of {Instance} could not be copied within the pause limit of "
                + $"{JobMessages.Time(limit)}{advice} the data on Btrfs "
                + "with 'pryvd node use-btrfs'. Btrfs takes instant snapshots, but can halve a busy database's throughput";
        }
    }

    private async Task<string?> RunBeforeHookAsync(IDriver? driver, CancellationToken cancel)
    {
        if (Note is not null)
        {
            DurableFile.Write(Note, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return Before is null ? null : await RunAsync(driver, Before, cancel);
    }

    private async Task RunAfterHookAsync(IDriver? driver)
    {
        if ((After is null || await RunAsync(driver, After, CancellationToken.None) is null) && Note is not null)
        {
            File.Delete(Note);
        }
    }

    private static async Task<string?> RunAsync(IDriver? driver, ReadyHook hook, CancellationToken cancel) =>
        (await HookRunner.RunAsync(hook.Name, hook.Command(driver), readsOutput: false, cancel)).Error;

    [JsonSerializable(typeof(SaveHooks))]
    private sealed partial class HookJsonContext : JsonSerializerContext;
}

/// <summary>Runs the hooks of a <see cref="SaveHooks"/> record with a given process driver.</summary>
internal sealed class SaveHooksRunner(SaveHooks hooks, IDriver driver) : IBackupHooks
{
    public IReadOnlyList<TimeSpan> PauseLimits => hooks.PauseLimits;

    public Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel) =>
        hooks.DuringAsync(driver, save, cancel);

    public Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel) =>
        hooks.HoldAsync(driver, limit, work, cancel);
}

/// <summary>A hook command that is ready to run, in serializable form.</summary>
/// <param name="Run">Identifies the running container in which the hook is executed, or null if the hook runs on the
/// host.</param>
internal sealed record ReadyHook(
    string Name,
    IReadOnlyList<string> Words,
    IReadOnlyDictionary<string, string> Environment,
    string Folder,
    string? User,
    TimeSpan Timeout,
    string Instance,
    long? Run
)
{
    public WithheldOutput? Withheld { get; init; }

    public static ReadyHook From(string name, BoundedCommand hook) =>
        new(
            name,
            hook.Command,
            hook.Environment,
            hook.Folder,
            hook.User,
            hook.Timeout,
            $"{hook.Inside?.Instance}",
            hook.Inside?.Run
        )
        {
            Withheld = hook.Withheld,
        };

    public BoundedCommand Command(IDriver? driver) =>
        new(Words, Environment, Folder)
        {
            Driver = driver,
            User = User,
            Timeout = Timeout,
            Withheld = Withheld,
            Inside = Run is { } run && InstanceId.TryParseWithPart(Instance, out var instance) ? (instance, run) : null,
        };
}
