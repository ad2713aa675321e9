using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Store;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Maintains the read replicas of users' data in the instances on this node (S4), by repeatedly fetching the changes of one
/// replica after another. Started replicas are recorded on disk, so that one that is no longer wanted is deleted even after a
/// restart.
/// </summary>
internal sealed class UserReplicas(AgentParts parts, LocalStore local)
{
    private const string Key = "user_replicas";

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private readonly UserHooks _hooks = new(parts);

    /// <summary>The cursor of each replica. It is valid only while the replica's origin is unchanged.</summary>
    private readonly Dictionary<string, (string Origin, string Mark)> _marks = new(StringComparer.Ordinal);

    private readonly Dictionary<string, string> _problems = new(StringComparer.Ordinal);
    private readonly Dictionary<string, UserReplica> _begun = Read(local);

    private ClusterState State => parts.Session.Store.Read().State;

    public PeriodicTask Periodic => new("the replication of user data", Pace, RunOnceAsync);

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        foreach (var replica in State.UserReplicas.Count == 0 ? [] : State.UserReplicas.All.Where(IsHere))
        {
            await TryAsync(replica, () => FollowAsync(replica, cancel), cancel);
        }

        foreach (var replica in _begun.Values.Where(replica => !IsWanted(replica)).ToList())
        {
            await TryAsync(replica, () => DeleteAsync(replica, cancel), cancel);
        }
    }

    private bool IsHere(UserReplica replica) => State.Running.Assignments.ServingOf(replica.Instance) is { Wanted: true } held && held.Node == parts.Self.Node;

    private bool IsWanted(UserReplica replica) => State.UserReplicas.Find(replica.Component, replica.Key, replica.To) is not null;

    /// <summary>A job that moves the user, or deletes the copy that a move left here, has exclusive access to the data.</summary>
    private bool IsMoving(UserReplica replica)
    {
        var (user, copy) = (UserEvent.SubjectOf(replica.Component, replica.Key), UserEvent.CopyOf(replica.Instance, replica.Key));
        return State.Jobs.Values.Any(job => job.IsOpen && (job.Subjects.Contains(user) || job.Subjects.Contains(copy)));
    }

    private async Task FollowAsync(UserReplica replica, CancellationToken cancel)
    {
        using var turn = await parts.Turns.EnterAsync(replica.Instance, replica.Name, cancel);
        if (!IsWanted(replica) || IsMoving(replica) || parts.Session.Store.Users.At(replica.Component, replica.Key) is not { } user || user.Home == replica.To)
        {
            return;
        }

        if (_begun.TryAdd(replica.Id, replica))
        {
            Write();
        }

        var touched = State.Jobs.Values.LastOrDefault(job => UserMoveJob.Read(job) is { } other && (other.To == replica.Instance || other.From == replica.Instance) && UserName.KeyOf(other.User) == replica.Key)?.Id ?? 0;

        // The name may belong to another user by now, and a restart of the instance or a job's deletion may have changed the
        // replica.
        var origin = $"{user.Given} {user.Instance} {replica.Changed} {touched} {State.Running.Assignments.ServingOf(replica.Instance)?.Generation}";
        var mark = _marks.GetValueOrDefault(replica.Id) is { Mark: { } known } last && last.Origin == origin ? known : "";
        var move = new UserMove(replica.Name, user.Instance, replica.Instance, mark, IsLast: false) { Part = replica.Part };
        var opening = new StreamOpening { What = UserMove.Replica, Replica = replica.Id, Since = mark };
        _marks[replica.Id] = (origin, await new UserImport(parts, _hooks, move, _ => opening).RunAsync(cancel));
    }

    /// <summary>Deletes the replica's data, unless the instance has become the user's home.</summary>
    private async Task DeleteAsync(UserReplica replica, CancellationToken cancel)
    {
        // After a power failure, the local state may predate the user's move to this instance.
        if (await parts.Session.ReadIndexAsync().WaitAsync(cancel) is null)
        {
            return;
        }

        using var turn = await parts.Turns.EnterAsync(replica.Instance, replica.Name, cancel);
        if (IsWanted(replica) || IsMoving(replica))
        {
            return;
        }

        if (IsHere(replica) && parts.Session.Store.Users.At(replica.Component, replica.Key)?.Home != replica.To)
        {
            await _hooks.RunNowAsync(new UserMove(replica.Name, replica.Instance, replica.Instance, "", IsLast: false), replica.Instance, HookNames.Delete, cancel);
        }

        _begun.Remove(replica.Id);
        _marks.Remove(replica.Id);
        Write();
    }

    /// <summary>A failure is retried at the next poll. Each distinct error is logged once.</summary>
    private async Task TryAsync(UserReplica replica, Func<Task> work, CancellationToken cancel)
    {
        var problem = "";
        try
        {
            await work();
        }
        catch (Exception failure) when (failure is WorkException or IOException or UnauthorizedAccessException or DriverException or OperationCanceledException or RpcException && !cancel.IsCancellationRequested)
        {
            problem = failure is RpcException rpc ? LostCall.Reason(rpc) : failure.Message;
        }

        if (problem.Length > 0 && _problems.GetValueOrDefault(replica.Id) != problem)
        {
            parts.Session.Parts.Logger.LogWarning("The copy of {User} in {Instance} is not up to date: {Problem}", replica.Name, replica.Instance, problem);
        }

        if (problem.Length > 0)
        {
            _problems[replica.Id] = problem;
        }
        else
        {
            _problems.Remove(replica.Id);
        }
    }

    private void Write() => local.Put(Key, Encoding.UTF8.GetBytes(string.Join('\n', _begun.Values.Select(replica => $"{replica.Component} {replica.Key} {replica.Name} {replica.To}"))));

    private static Dictionary<string, UserReplica> Read(LocalStore local) => Encoding.UTF8.GetString(local.Get(Key) ?? []).Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(line => line.Split(' ')).Select(words => new UserReplica(words[0], words[1], words[2], int.Parse(words[3], System.Globalization.CultureInfo.InvariantCulture), "", default))
        .ToDictionary(replica => replica.Id, StringComparer.Ordinal);
}
