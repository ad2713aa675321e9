using System.ComponentModel;
using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Images;
using Pryvd.Agent.Logs;
using Pryvd.Guard.Native;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <param name="Error">The error message, or null on success.</param>
/// <param name="Output">Standard output, if it was requested.</param>
internal sealed record HookOutcome(string? Error, string Output);

/// <summary>
/// Runs the hooks of instances on this node. A hook runs either inside the instance's container, or on the host with the
/// instance's Unix user, folder and environment.
/// </summary>
/// <param name="state">Returns the current cluster state.</param>
/// <param name="self">Returns the current description of this node.</param>
/// <param name="secrets">Decrypts the variables that a hook references.</param>
/// <param name="driver">If null, the daemon runs the hooks itself.</param>
internal sealed class HookRunner(Func<ClusterState> state, Func<AgentSelf> self, SecretCache secrets, IDriver? driver)
{
    public static readonly IReadOnlyDictionary<string, string> NoVariables = new Dictionary<string, string>();

    private const int MaxOutput = 1 << 16;

    /// <summary>Number of trailing characters of a failed hook's output that are included in the error.</summary>
    private const int MaxErrorLength = 200;

    /// <summary>The hooks that run all the time, and those that a failover waits for. All of them are safe to repeat.</summary>
    private static readonly string[] ReplicaHooks =
    [
        HookNames.Position,
        HookNames.Archive,
        HookNames.Follow,
        HookNames.Promote,
        HookNames.Demote,
    ];

    private readonly UserLocks _thawLocks = new();

    /// <summary>
    /// Runs the 'thaw' hook if the instance's data is recorded as frozen, and removes that record. The hook runs only once, even
    /// if the instance's startup and the periodic check call this method concurrently.
    /// </summary>
    /// <returns>The error message, or null on success.</returns>
    public async Task<string?> ThawPendingAsync(Assignment assignment, CancellationToken cancel)
    {
        var (pending, instance) = (new PendingThaws(self().Paths), assignment.Instance.Parent);
        using var thawLock = await _thawLocks.EnterAsync(instance, user: "", cancel);
        if (!pending.Has(instance))
        {
            return null;
        }

        var error = (await RunAsync(assignment, HookNames.Thaw, NoVariables, readsOutput: false, cancel)).Error;
        if (error is null)
        {
            pending.Delete(instance);
        }

        return error;
    }

    /// <summary>Runs a hook of an instance.</summary>
    /// <param name="hook">The name of a hook that the component defines.</param>
    /// <param name="variables">Variables that add to or override the instance's environment, for example to select another
    /// folder.</param>
    /// <param name="readsOutput">True if the caller uses the hook's output as a result. Otherwise the output appears only in
    /// error messages.</param>
    /// <param name="cancel">Kills the hook.</param>
    public async Task<HookOutcome> RunAsync(
        Assignment assignment,
        string hook,
        IReadOnlyDictionary<string, string> variables,
        bool readsOutput,
        CancellationToken cancel
    )
    {
        try
        {
            return await RunAsync(hook, await PrepareAsync(assignment, hook, variables, cancel), readsOutput, cancel);
        }
        catch (Exception failure) when (failure is DriverException or IOException)
        {
            return new HookOutcome($"hook {hook} could not be run: {failure.Message}", "");
        }
    }

    public static async Task<HookOutcome> RunAsync(
        string hook,
        BoundedCommand prepared,
        bool readsOutput,
        CancellationToken cancel
    )
    {
        try
        {
            var command = prepared with { MaxOutput = MaxOutput, IncludesStderr = !readsOutput };
            var outcome = await command.RunAsync(cancel);
            return outcome.ExitCode == 0
                ? new HookOutcome(null, outcome.Output)
                : new HookOutcome(DescribeFailure(hook, command, outcome, readsOutput), "");
        }
        catch (Exception failure)
            when (failure is Win32Exception or DriverException or IOException or UnauthorizedAccessException)
        {
            return new HookOutcome($"hook {hook} could not be run: {prepared.Redactor.Redact(failure.Message)}", "");
        }
    }

    /// <summary>Builds the hook's command without running it, for callers that stream its input or output.</summary>
    /// <param name="container">The container to run it in, if that may not be the instance's oldest one.</param>
    /// <exception cref="IOException">A variable has no value, the executable is missing, or the container is not
    /// running.</exception>
    /// <exception cref="DriverException">The driver could not list the containers.</exception>
    public async Task<BoundedCommand> PrepareAsync(
        Assignment assignment,
        string hook,
        IReadOnlyDictionary<string, string> variables,
        CancellationToken cancel,
        (InstanceId Instance, long Run)? container = null
    )
    {
        assignment = PartAssignments.ForHook(assignment, hook);
        var (spec, node) = (assignment.Spec.Hooks[hook], self());
        var loader = new ConfigurationLoader(assignment, new TemplateData(state(), node, null), secrets);
        var (values, error) = await loader.ValuesAsync(cancel);
        if (error.Length > 0)
        {
            throw new IOException(error);
        }

        var current = state();
        var configuration = Configuration.None with
        {
            Values = values,
            Secrets = loader.OpenSecrets(),
            Role = RoleInfo.From(current, assignment),
        };
        var environment = StartRequestBuilder.EnvironmentOf(assignment, node, state().Cluster!.Epoch, configuration);
        var redactor = Redactor.Create(assignment.Spec, environment, configuration);
        var folder = variables.GetValueOrDefault(InstanceVariables.Data) ?? environment[InstanceVariables.Data];
        if (assignment.Spec.Image is not null)
        {
            environment = new(
                NodeImages.EnvironmentOf(node.Paths.Version(VersionKey.For(assignment)), environment),
                StringComparer.Ordinal
            );
        }

        environment[InstanceVariables.Hook] = hook;
        foreach (var (name, value) in QuorumVariables.For(current, assignment, ProcessTable.BootId).Concat(variables))
        {
            environment[name] = value;
        }

        List<string> command =
        [
            .. spec.Command.Select(argument => StartRequestBuilder.Interpolate(argument, environment, values)),
        ];
        if (assignment.Spec.Image is null)
        {
            command[0] = ExecutablePath.Find(command[0], environment[InstanceVariables.Artifact], environment["PATH"], redactor);
        }

        return new BoundedCommand(command, environment, assignment.Spec.Image is null ? folder : "/")
        {
            Driver = driver,
            Redactor = redactor,
            Withheld = WithheldOutput.For(current, assignment, node.Paths),
            Inside = assignment.Spec.Image is null
                ? null
                : container ?? (assignment.Instance, await RunOfAsync(assignment.Instance, cancel)),
            PrefersShell = ReplicaHooks.Contains(hook),
            User = assignment.Spec.Image is null ? assignment.Spec.User : null,
            Timeout = TimeSpan.FromMilliseconds(spec.TimeoutMs),
        };
    }

    private async Task<long> RunOfAsync(InstanceId instance, CancellationToken cancel) =>
        (driver is null ? [] : await driver.ListAsync(cancel))
            .Where(run => run.Instance == instance && run.End is null)
            .MinBy(run => run.Run)
            ?.Run
        ?? throw new IOException($"{instance} is not running, but its hooks need its running container");

    private static string DescribeFailure(string hook, BoundedCommand command, CommandOutcome outcome, bool readsOutput)
    {
        var ended = outcome.ExitCode is { } code
            ? string.Create(CultureInfo.InvariantCulture, $"exited with code {code}")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"did not finish within {command.Timeout.TotalSeconds:0.#} s and was killed"
            );
        var last = readsOutput ? "" : command.Redactor.Redact(outcome.Output).Trim();
        var quoted = command.Quote(last[Math.Max(0, last.Length - MaxErrorLength)..].ReplaceLineEndings(" "));
        return $"hook {hook} {ended}{(quoted.Length == 0 ? "" : $": {quoted}")}";
    }
}
