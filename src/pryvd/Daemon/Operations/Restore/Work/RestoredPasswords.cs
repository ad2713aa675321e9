using Microsoft.Extensions.Logging;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Gives a restored PostgreSQL the project's current password as soon as it runs. A database with replicas or an archive does that
/// itself before it starts, so this is for those that run as an ordinary service.
/// </summary>
internal sealed class RestoredPasswords(AgentContext context)
{
    private const string Hook = "password";

    /// <summary>The password stays in the container's environment, and appears on no command line. An empty one would remove it.</summary>
    private const string Script = """
        export PGUSER="$(cat "$POSTGRES_USER_FILE" 2>/dev/null || echo "${POSTGRES_USER:-postgres}")"
        export PGPASSWORD="$(cat "$POSTGRES_PASSWORD_FILE" 2>/dev/null || printf %s "$POSTGRES_PASSWORD")"
        [ -n "$PGPASSWORD" ] || exit 0
        until pg_isready -q -d template1; do sleep 0.1; done
        psql -wXq -v ON_ERROR_STOP=1 -d template1 <<'END'
        \set word `printf %s "$PGPASSWORD"`
        set log_statement = none; set log_min_error_statement = panic; set log_min_duration_statement = -1;
        alter role current_user password :'word';
        END
        """;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>A database is expected to be unavailable for this long after its start, and is tried again at once meanwhile.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, (long First, long Last)> _failures = [];

    public PeriodicTask Periodic => new("setting the passwords of restored databases", TimeSpan.FromSeconds(1), RunAsync);

    /// <summary>Records in downloaded data which of its databases need the password.</summary>
    public static void Mark(ClusterState state, Assignment assignment, string folder)
    {
        foreach (var service in DatabasePasswords.FindRenewable(state.Running, assignment.Instance.Component))
        {
            HomeState.Write(HomeState.PathOf(folder, Hook, service), []);
        }
    }

    private async Task RunAsync(CancellationToken cancel)
    {
        var running = context.Session.Store.Read().State.Running;
        var pending = (
            from assignment in running.Assignments.On(context.Self.Node)
            where assignment is { Wanted: true, History.ReplacedMs: > 0 }
            from process in assignment.Spec.ProcessSpecs
            where process.Image is not null
            let file = HomeState.PathOf(context.Self.Paths.Home(assignment.Instance), Hook, process.Name)
            where File.Exists(file) && DatabasePasswords.AreCurrent(running, assignment.Spec)
            select (Assignment: assignment, Service: process.Name, File: file)
        ).ToList();
        _failures.Keys.Except(pending.Select(item => item.File)).ToList().ForEach(file => _failures.Remove(file));
        foreach (var (assignment, service, file) in pending)
        {
            await TrySetAsync(assignment, service, file, cancel);
        }
    }

    private async Task TrySetAsync(Assignment assignment, string service, string file, CancellationToken cancel)
    {
        var clock = context.Session.Clock;
        var hasFailed = _failures.TryGetValue(file, out var failed);
        var isOverdue = hasFailed && clock.GetElapsedTime(failed.First) > StartTime;
        if (isOverdue && clock.GetElapsedTime(failed.Last) < RetryInterval)
        {
            return;
        }

        var command = new HookSpec(["sh", "-ec", Placeholders.Escape(Script)], HookSpec.DefaultTimeoutMs)
        {
            Part = assignment.Spec.Parts.Count > 0 ? service : "",
        };
        var hooks = new Dictionary<string, HookSpec> { [Hook] = command };
        var withHook = assignment with { Spec = assignment.Spec with { Hooks = hooks } };
        if (
            (await context.Hooks.RunAsync(withHook, Hook, HookRunner.NoVariables, readsOutput: false, cancel)).Error
            is not { } error
        )
        {
            File.Delete(file);
            return;
        }

        _failures[file] = (hasFailed ? failed.First : clock.GetTimestamp(), clock.GetTimestamp());
        if (isOverdue)
        {
            context.Session.Context.Logger.LogWarning(
                "The restored database of {Instance} may still have an earlier password: {Reason}",
                assignment.Instance,
                error
            );
        }
    }
}
