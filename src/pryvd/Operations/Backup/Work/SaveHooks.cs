using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Hooks that the backup process runs before and after it saves an instance. They freeze the instance's writes, or write the copy
/// to back up. The process runs them without the daemon, so writes resume even if the daemon is down. The record is passed in the
/// environment because hooks may contain secrets.
/// </summary>
/// <param name="Data">The daemon's data folder. It identifies the guard that runs the hooks.</param>
/// <param name="Before">The hook that must succeed before anything is saved, or null.</param>
internal sealed partial record SaveHooks(string Instance, string Data, ReadyHook? Before)
{
    private const string Variable = "PRYVD_SAVE_HOOKS";

    /// <summary>Linux limits the length of an environment variable.</summary>
    private const int MostCharacters = 120_000;

    /// <summary>The hook that always runs at the end, even after a failure, or null.</summary>
    public ReadyHook? After { get; init; }

    /// <summary>
    /// Path of the marker file that records that writes are frozen, or null if they are not. If thawing fails, the file remains
    /// and the daemon retries.
    /// </summary>
    public string? Note { get; init; }

    /// <summary>Maximum time for which writes may be paused while a copy of the files is finished.</summary>
    public TimeSpan Moment { get; init; } = TimeSpan.FromMilliseconds(SettingRule.HoldMs.Default);

    /// <summary>Writes resume after this time, even if the backup repository hangs. Null if writes are not frozen.</summary>
    public TimeSpan? Longest { get; init; }

    /// <exception cref="WorkException">The value is too long for an environment variable.</exception>
    public KeyValuePair<string, string> ToVariable()
    {
        var json = JsonSerializer.Serialize(this, HookFormat.Default.SaveHooks);
        return json.Length <= MostCharacters ? KeyValuePair.Create(Variable, json)
            : throw new WorkException($"the environment of the hooks of {Instance} has {json.Length} characters, but the limit is {MostCharacters}");
    }

    /// <summary>
    /// Reads the hooks from the environment and removes the variable, so that child processes do not see it. Returns null if it
    /// is not set.
    /// </summary>
    public static SaveHooks? Take()
    {
        var json = Environment.GetEnvironmentVariable(Variable);
        Environment.SetEnvironmentVariable(Variable, null);
        return string.IsNullOrEmpty(json) ? null : JsonSerializer.Deserialize(json, HookFormat.Default.SaveHooks);
    }

    /// <summary>Runs <paramref name="save"/> between the two hooks. Writes resume even after cancellation.</summary>
    /// <param name="driver">Runs the hooks. If null, this process runs them itself.</param>
    /// <exception cref="ResticException">The first hook failed, or writes were frozen for too long.</exception>
    public async Task<string> DuringAsync(IDriver? driver, Func<CancellationToken, Task<string>> save, CancellationToken cancel)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        life.CancelAfter(Longest ?? Timeout.InfiniteTimeSpan);
        try
        {
            return await BeginAsync(driver, life.Token) is { } problem ? throw new ResticException(problem) : await save(life.Token);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ResticException($"the backup of {Instance} was stopped because its writes were frozen for the maximum of {JobText.Time(Longest!.Value)}; the next backup reuses the data that is already saved");
        }
        finally
        {
            await EndAsync(driver);
        }
    }

    /// <summary>
    /// Briefly pauses writes to the files, using the freeze hook if the component has one, and otherwise by pausing all its
    /// processes. Writes resume even after cancellation.
    /// </summary>
    /// <param name="work">Finishes the copy, and is cancelled at the pause limit.</param>
    /// <returns>A message that says why the copy is not a consistent snapshot, or null if it is one.</returns>
    public async Task<string?> HoldAsync(IDriver driver, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        try
        {
            return Before is null ? await StandStillAsync(driver, work, cancel) : await FreezeAsync(driver, work, cancel);
        }
        catch (DriverException failure)
        {
            return failure.Message;
        }
    }

    private async Task<string?> FreezeAsync(IDriver driver, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        try
        {
            return await BeginAsync(driver, cancel) ?? await WithinAsync(work, cancel);
        }
        finally
        {
            await EndAsync(driver);
        }
    }

    private async Task<string?> StandStillAsync(IDriver driver, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        _ = InstanceId.TryParse(Instance, out var instance);
        if (await driver.HoldAsync(instance, Moment, cancel) is not { } held)
        {
            return "the guard on this node is older than the daemon and cannot pause processes. Restart pryvd-guard at a time when its leased instances may be stopped";
        }

        string? late;
        HeldTime time;
        try
        {
            late = await WithinAsync(work, cancel);
        }
        finally
        {
            time = await held.LetGoAsync();
        }

        return late ?? time.Broken;
    }

    /// <returns>An error message if the pause limit was exceeded, otherwise null.</returns>
    private async Task<string?> WithinAsync(Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        life.CancelAfter(Moment);
        try
        {
            await work(life.Token);
            return null;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return $"the latest writes of {Instance} could not be copied within the pause limit of {JobText.Time(Moment)} ({SettingRule.HoldMs.Key})";
        }
    }

    private async Task<string?> BeginAsync(IDriver? driver, CancellationToken cancel)
    {
        if (Note is not null)
        {
            DurableFile.Write(Note, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return Before is null ? null : await RunAsync(driver, Before, cancel);
    }

    private async Task EndAsync(IDriver? driver)
    {
        if ((After is null || await RunAsync(driver, After, CancellationToken.None) is null) && Note is not null)
        {
            File.Delete(Note);
        }
    }

    private static async Task<string?> RunAsync(IDriver? driver, ReadyHook hook, CancellationToken cancel) =>
        (await HookRunner.RunAsync(hook.Name, hook.Command(driver), readsOutput: false, cancel)).Problem;

    [JsonSerializable(typeof(SaveHooks))]
    private sealed partial class HookFormat : JsonSerializerContext;
}

/// <summary>Binds <see cref="SaveHooks"/> to a driver.</summary>
internal sealed class SaveSurroundings(SaveHooks hooks, IDriver driver) : ISurroundings
{
    public Task<string> DuringAsync(Func<CancellationToken, Task<string>> save, CancellationToken cancel) => hooks.DuringAsync(driver, save, cancel);

    public Task<string?> HoldAsync(Func<CancellationToken, Task> work, CancellationToken cancel) => hooks.HoldAsync(driver, work, cancel);
}

/// <summary>A prepared hook in serializable form.</summary>
/// <param name="Run">Run number of the container in which the hook runs, or null if it runs on the host.</param>
internal sealed record ReadyHook(string Name, IReadOnlyList<string> Words, IReadOnlyDictionary<string, string> Environment, string Folder, string? User, TimeSpan Timeout, string Instance, long? Run)
{
    public static ReadyHook Of(string name, BoundedCommand hook) => new(name, hook.Command, hook.Environment, hook.Folder, hook.User, hook.Timeout, $"{hook.Inside?.Instance}", hook.Inside?.Run);

    public BoundedCommand Command(IDriver? driver) => new(Words, Environment, Folder)
    {
        Driver = driver,
        User = User,
        Timeout = Timeout,
        Inside = Run is { } run && InstanceId.TryParseWithPart(Instance, out var instance) ? (instance, run) : null,
    };
}
