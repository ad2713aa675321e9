using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>Moves users out of instances that are about to be removed, or have been removed.</summary>
internal sealed class UserEvacuation(Call call, string component)
{
    /// <summary>Returns the instances with users whose number is at least the given count.</summary>
    public async Task<List<UserCount>> FindAsync(int count)
    {
        try
        {
            return [.. (await CountsAsync()).Where(item => OrdinalOf(item.Instance) >= count)];
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            return [];
        }
    }

    /// <summary>Says which users a lower count would leave without an instance, and moves them if the operator wants that.</summary>
    /// <param name="moves">True to move them without asking.</param>
    /// <param name="asks">False to go on without moving them.</param>
    public async Task OfferAsync(int count, bool moves, bool asks) =>
        await OfferAsync(await FindAsync(count), count, moves, asks, "also afterwards");

    /// <summary>The same for an instance of a component that runs on each node, before its node is removed.</summary>
    public async Task OfferBeforeNodeRemovalAsync(InstanceId instance, bool asks) =>
        await OfferAsync(
            (await FindAsync(0)).FindAll(item => item.Instance == $"{instance}"),
            ComponentSpec.MaxCount,
            moves: false,
            asks,
            "but only while its node is in the cluster"
        );

    private async Task OfferAsync(List<UserCount> removed, int count, bool moves, bool asks, string howLong)
    {
        if (removed.Count == 0)
        {
            return;
        }

        var what = $"{Describe(removed)}, who cannot reach their data without the instance.";
        if (!moves && asks && count > 0 && call.Terminal.CanPrompt)
        {
            moves = await Question.Ask(call, $"{what}\nMove them first?");
        }

        if (!moves)
        {
            Report.Note(call.Terminal, $"{what} 'pryvd user move --from {removed[0].Instance}' moves them, {howLong}.");
            return;
        }

        foreach (var item in removed)
        {
            await MoveAllAsync(item.Instance, count, new MoveUserRequest());
        }
    }

    /// <summary>Says which users lose their instance when the whole component is deleted.</summary>
    public async Task NoteDeletionAsync(bool isPurge)
    {
        if (await FindAsync(0) is { Count: > 0 } users)
        {
            var outcome = isPurge ? "They are removed" : "They cannot reach their data unless the component is restored";
            Report.Note(call.Terminal, $"{Describe(users)}. {outcome}; 'pryvd user export' saves a user's data.");
        }
    }

    private static string Describe(IEnumerable<UserCount> counts) =>
        Lines.Names([.. counts.Select(item => $"{item.Instance} has {item.Users} {(item.Users == 1 ? "user" : "users")}")]);

    /// <summary>Runs a move. An instance that was removed is started for that time, because its hooks export the data.</summary>
    /// <param name="move">Gets the number of instances that stay.</param>
    public async Task WithInstanceAsync(string instance, Func<int, Task> move)
    {
        var count = await CountAsync();
        if (OrdinalOf(instance) < count)
        {
            await move(count);
            return;
        }

        Report.Note(
            call.Terminal,
            $"{instance} was removed, so {component} has {OrdinalOf(instance) + 1} instances until the move ends."
        );
        using var quiet = call.ToStandardError();
        var versions = new Dictionary<string, long>();
        try
        {
            versions[component] = await ScaleAsync(call, OrdinalOf(instance) + 1);
            await new HealthyWait(quiet).Run(versions);
            await move(count);
        }
        finally
        {
            using var last = call.Uncancellable();
            versions[component] = await ScaleAsync(last, count);
        }

        // Until the instance has stopped, the next command could take its last status for the current one.
        await new HealthyWait(quiet) { Done = "The move is complete" }.Run(versions);
    }

    /// <summary>Returns the number of instances that the component should have.</summary>
    public async Task<int> CountAsync()
    {
        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component }, options)
        );
        var spec = SpecJson.Read(reply.Component.SpecJson);
        return spec.OnEachNode ? ComponentSpec.MaxCount : spec.Count;
    }

    /// <summary>Moves the users of an instance one at a time, and returns their number.</summary>
    /// <param name="count">Only the instances below this number stay.</param>
    public async Task<long> MoveAllAsync(string instance, int count, MoveUserRequest settings)
    {
        var moved = 0L;
        var list = new ListUsersRequest { Instance = instance, PageSize = 100 };
        while ((await call.Read(options => call.Daemon.Users.ListUsersAsync(list, options))).Users is { Count: > 0 } users)
        {
            foreach (var user in users)
            {
                await MoveAsync(new MoveUserRequest(settings) { Name = user.Name, Component = component }, instance, count);
                moved++;
            }
        }

        return moved;
    }

    /// <summary>Moves a user to an instance that stays, and waits until the old copy is deleted.</summary>
    public async Task MoveAsync(MoveUserRequest request, string from, int count)
    {
        request.KeepMs = 0;
        var targets = request.To.Length > 0 ? [request.To] : await TargetsAsync(from, count);
        if (targets.Count == 0 || targets[0] == from)
        {
            throw CliException.Failed(
                $"No other instance of {component} is healthy and stays, so the users of {from} cannot be moved."
            );
        }

        foreach (var target in targets)
        {
            try
            {
                var attempt = new MoveUserRequest(request) { To = target };
                var reply = await call.Write(attempt, options => call.Daemon.Users.MoveUserAsync(attempt, options));
                await (
                    reply.Versions.Count > 0
                        ? new JobFollow(call, reply.Versions[0], isQuiet: true).RunToEnd()
                        : Task.CompletedTask
                );
                Report.Note(call.Terminal, $"{request.Name} is now stored in {target}.");
                return;
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.FailedPrecondition && target != targets[^1])
            {
                // The instance may be in another location than the one in which the data must stay.
            }
        }
    }

    private static int OrdinalOf(string instance) => InstanceId.TryParse(instance, out var id) ? id.Ordinal : -1;

    /// <summary>Returns the healthy instances that stay, the one with the fewest users first.</summary>
    private async Task<List<string>> TargetsAsync(string from, int count)
    {
        var users = (await CountsAsync()).ToDictionary(item => item.Instance, item => item.Users);
        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = component }, options)
        );
        return
        [
            .. reply
                .Component.Instances.Where(item =>
                    item.State == "healthy"
                    && item.Id.StartsWith($"{component}/", StringComparison.Ordinal)
                    && OrdinalOf(item.Id) < count
                )
                .Select(item => $"{component}/{OrdinalOf(item.Id)}")
                .Except([from])
                .OrderBy(users.GetValueOrDefault),
        ];
    }

    private async Task<IEnumerable<UserCount>> CountsAsync() =>
        (
            await call.Read(options =>
                call.Daemon.Users.ListUsersAsync(new ListUsersRequest { Component = component, PageSize = 1 }, options)
            )
        ).Counts;

    private async Task<long> ScaleAsync(Call on, int count)
    {
        var reply = await on.Write(
            (id, options) =>
                on.Daemon.Components.ScaleComponentAsync(
                    new ScaleComponentRequest
                    {
                        RequestId = id,
                        Name = component,
                        Count = count,
                    },
                    options
                )
        );
        return reply.Versions[0];
    }
}
