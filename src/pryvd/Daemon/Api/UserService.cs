using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Store;
using Actor = Pryvd.Model.Actor;
using User = Pryvd.Model.Users.User;
using UserChange = Pryv.V1.UserChange;
using UserReplicaRules = Pryvd.Model.Users.UserReplicaRules;

namespace Pryvd.Api;

/// <summary>
/// Manages which instance stores each user's data. Lookups read this node's local state, because proxies and registries perform a
/// lookup for every request.
/// </summary>
internal sealed class UserService(NodeHost host, LeaderCalls leader, Reads reads, Writes writes, Watches watches)
    : Users.UsersBase
{
    private const string AddMethod = "/pryv.v1.Users/AddUsers";
    private const string RemoveMethod = "/pryv.v1.Users/RemoveUsers";
    public const string MoveMethod = "/pryv.v1.Users/MoveUser";
    private const string EraseMethod = "/pryv.v1.Users/EraseUser";
    private const string ReplicateMethod = "/pryv.v1.Users/ReplicateUser";
    private const int DefaultPageSize = 1_000;

    public void Register()
    {
        writes.Register<AddUsersRequest>(
            AddMethod,
            "user add",
            request => request.RequestId,
            (request, envelope) =>
            {
                var state = host.RequireSession().Store.Read().State;
                envelope.AddUsers = UserRequests.Add(state, request);
                UserRequests.RequireNoPendingDeletion(state, host.RequireStore().Users, envelope.AddUsers);
            }
        );
        leader.Register<MoveUserRequest, WriteReply>(MoveMethod, MoveAsync);
        writes.Register<EraseUserRequest>(
            EraseMethod,
            "user erase",
            request => request.RequestId,
            (request, envelope) =>
            {
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(
                        UserEraseRequest.CreateJob(host.RequireSession().Store.Read().State, host.RequireStore().Users, request),
                        []
                    )
                );
                envelope.Cause = request.Cause.Length > 0 ? request.Cause : envelope.Cause;
            }
        );
        writes.Register<ReplicateUserRequest>(
            ReplicateMethod,
            "user replicate",
            request => request.RequestId,
            (request, envelope) =>
            {
                var command = envelope.ReplicateUser = UserRequests.Replicate(request);
                if (command.Ends && !request.AcceptLoss)
                {
                    UserRequests.RequireNoLastCopy(host.RequireStore(), command.Component, command.Key, command.To);
                }
            }
        );
        writes.Register<RemoveUsersRequest>(
            RemoveMethod,
            "user remove",
            request => request.RequestId,
            (request, envelope) =>
            {
                var command = envelope.RemoveUsers = new RemoveUsers
                {
                    Component = UserRequests.Component(host.RequireSession().Store.Read().State, request.Component),
                    Keys = { request.Names.Select(name => UserRequests.Name(name).Key) },
                };
                foreach (var key in command.Keys.Where(_ => !request.AcceptLoss))
                {
                    UserRequests.RequireNoLastCopy(host.RequireStore(), command.Component, key);
                }
            }
        );
    }

    public override async Task<AddUsersReply> AddUsers(AddUsersRequest request, ServerCallContext context)
    {
        if (request.Users.Count is 0 or > Commands.Limits.WritesInCommand)
        {
            throw Errors.Invalid(
                $"A request must add from 1 to {Commands.Limits.WritesInCommand} users, not {request.Users.Count}."
            );
        }

        // Determines the component name before forwarding the request to the leader, so that the reply can contain full instance
        // names.
        request.Component = UserRequests.Add(host.RequireSession().Store.Read().State, request).Component;
        var reply = await writes.SendAsync<WriteReply>(
            request,
            Subject(request.Component, [.. request.Users.Select(user => user.Name)]),
            context
        );
        return new AddUsersReply
        {
            Index = reply.Index,
            Users =
            {
                reply.Versions.Select(home => new AddedUser
                {
                    Instance = new InstanceId(request.Component, (int)(home < 0 ? -1 - home : home)).ToString(),
                    Known = home < 0,
                }),
            },
        };
    }

    public override Task<WriteReply> RemoveUsers(RemoveUsersRequest request, ServerCallContext context) =>
        writes.SendAsync<WriteReply>(request, Subject(request.Component, request.Names), context);

    public override Task<WriteReply> MoveUser(MoveUserRequest request, ServerCallContext context)
    {
        if (request.HasFromOrdinal && request is not { Name: "", AcceptLoss: true, Component.Length: > 0, FromOrdinal: >= 0 })
        {
            throw Errors.Invalid("'from_ordinal' needs 'component' and 'accept_loss', and takes the place of 'name'.");
        }

        var moved = request.HasFromOrdinal ? $"all of instance {request.FromOrdinal}" : UserRequests.Name(request.Name).Text;
        return writes.SendAsync<WriteReply>(request, $"{Subject(request.Component, [moved])} to {request.To}", context);
    }

    public override Task<WriteReply> EraseUser(EraseUserRequest request, ServerCallContext context)
    {
        _ = UserEraseRequest.CreateJob(host.RequireSession().Store.Read().State, host.RequireStore().Users, request);
        return writes.SendAsync<WriteReply>(request, Subject(request.Component, [request.Name]), context);
    }

    public override async Task<WriteReply> ReplicateUser(ReplicateUserRequest request, ServerCallContext context)
    {
        var command = UserRequests.Replicate(request);
        var assignment = host.RequireSession()
            .Store.Read()
            .State.Running.Assignments.ServingOf(RequestParser.ParseInstance(request.To));
        if (
            !command.Ends
            && assignment is not null
            && UserMoveRequest.DescribeMissingHooks(assignment) is { Length: > 0 } missing
        )
        {
            throw Errors.Conflict($"{request.To} cannot store a replica of the user: {missing}");
        }

        var (store, target) = (host.RequireStore(), RequestParser.ParseInstance(request.To));
        if (
            !command.Ends
            && store.Users.Get(command.Component, command.Key) is { } user
            && !DataResidency.Allows(store.Read().State, user.Instance, target)
        )
        {
            throw Errors.Conflict(
                $"The data of {user.Name} must stay in its {DataResidency.KeyOf(store.Read().State, user.Component)}, "
                    + $"because {user.Component} sets 'stays_in'. {target} is in a different location."
            );
        }

        if (command is { Ends: false, Part.Length: > 0 } && store.Users.Get(command.Component, command.Key) is { } owner)
        {
            await new UserReplicaQueries(host.RequireSession()).RequirePartAsync(owner, command.Part, context.CancellationToken);
        }

        return await writes.SendAsync<WriteReply>(
            request,
            $"{Subject(command.Component, [request.Name])} to {request.To}",
            context
        );
    }

    public override Task<PlanUserMovesReply> PlanUserMoves(PlanUserMovesRequest request, ServerCallContext context) =>
        leader.CallAsync<PlanUserMovesReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override async Task<GetUserReply> GetUser(GetUserRequest request, ServerCallContext context)
    {
        var name = UserRequests.Name(request.Name);
        var (view, info) = await reads.GetViewAsync(new ReadMode { Stale = true }, context);
        var users = Find(view, request.Component, name);
        var replicas = users.SelectMany(user => view.State.UserReplicas.ForUser(user.Component, user.Key));
        var times = request.DateReplicas
            ? await new UserReplicaQueries(host.RequireSession()).DateAsync(replicas, context.CancellationToken)
            : null;
        var homes = users.ConvertAll(user => UserMessages.Home(view.State, user, times));
        return homes.Count > 0
            ? new GetUserReply { Homes = { homes }, Info = info }
            : throw NotFound(request.Component, name.Text);
    }

    public override async Task<ListUsersReply> ListUsers(ListUsersRequest request, ServerCallContext context)
    {
        var limit = ReplySize.Limit(request.PageSize, DefaultPageSize, ReadView.MaxPage, "page_size");
        InstanceId? home = request.Instance.Length > 0 ? RequestParser.ParseInstance(request.Instance) : null;
        var component = home?.Component ?? request.Component;
        var (view, info) = await reads.GetViewAsync(new ReadMode { Stale = true }, context);
        var sees = Visibility.For(context);
        if (request.Prefix.Length > 0 && component.Length == 0)
        {
            (context as CheckedCall)?.Permit.Read(component);
            component = UserRequests.Component(view.State, "");
        }

        IEnumerable<string> components = [component];
        if (component.Length == 0 && !sees.IsEverything)
        {
            var visible = view.State.UserCounts.Keys.Select(instance => instance.Component).Distinct().Where(sees.Component);
            components = visible.OrderBy(name => UserRow.Key(name, ""), StringComparer.Ordinal);
        }

        var (users, prefix) = (host.RequireStore().Users, Model.Users.UserName.KeyOf(request.Prefix));
        var page = components
            .SelectMany(name => users.ListAfter(name, prefix, home, request.PageToken, limit + 1))
            .Take(limit + 1)
            .ToList();
        var fitting = ReplySize.TakeFitting(page.Take(limit).Select(user => UserMessages.ToProto(view.State, user)), user =>
            user.CalculateSize()
        );
        var reply = new ListUsersReply
        {
            Users = { fitting },
            Info = info,
            NextPageToken =
                fitting.Count < page.Count ? UserRow.Key(page[fitting.Count - 1].Component, page[fitting.Count - 1].Key) : "",
        };
        if (request.PageToken.Length == 0)
        {
            reply.Counts.Add(
                view.State.UserCounts.Where(count =>
                        (component.Length == 0 || count.Key.Component == component) && (home is null || count.Key == home)
                    )
                    .Where(count => sees.Component(count.Key.Component) && !view.State.Running.IsPurged(count.Key.Component))
                    .Select(count => new UserCount { Instance = count.Key.ToString(), Users = count.Value })
            );
        }

        return reply;
    }

    public override Task WatchUsers(
        WatchUsersRequest request,
        IServerStreamWriter<UserChange> responseStream,
        ServerCallContext context
    ) =>
        watches.RunAsync(context, responseStream, request.Since, session => new UserFeed(
            session.Store.Users,
            request.Component,
            Visibility.For(context).Cluster
        ));

    /// <summary>Starts the job that moves a user to another instance; runs on the leader.</summary>
    private async Task<WriteReply> MoveAsync(MoveUserRequest request, Actor actor, CancellationToken cancel)
    {
        if (request.HasFromOrdinal)
        {
            return await TakeOverAsync(new InstanceId(request.Component, request.FromOrdinal), null, request, actor, cancel);
        }

        var view = host.RequireSession().Store.Read();
        var user = Find(view, request.Component, UserRequests.Name(request.Name)) switch
        {
            [var only] => only,
            [] => throw NotFound(request.Component, request.Name),
            var several => throw Errors.Invalid(
                $"{request.Name} has data in {string.Join(" and ", several.Select(home => home.Instance))}; use --component to choose which data to move."
            ),
        };

        // An instance that was removed still has its data, and the command line starts it for a move that loses nothing.
        var isAssigned = view.State.Running.Assignments.ServingOf(user.Instance) is not null;
        if (UserReplicaRules.LastCopies(view.State, user).Count > 0 && (isAssigned || request.AcceptLoss))
        {
            return await TakeOverAsync(user.Instance, user, request, actor, cancel);
        }

        if (UserMoveRequest.Start(view.State, user, request) is not { } job)
        {
            return new WriteReply { Index = view.Position.Index.Value };
        }

        var envelope = RequestIds.Envelope(request.RequestId, actor, request.Cause.Length > 0 ? request.Cause : "user move");
        envelope.PutJob = job;
        var reply = await writes.CommitAsync(envelope, cancel);
        return new WriteReply { Index = reply.Index, Versions = { reply.Versions } };
    }

    private async Task<WriteReply> TakeOverAsync(
        InstanceId source,
        User? user,
        MoveUserRequest request,
        Actor actor,
        CancellationToken cancel
    )
    {
        var (command, notes) = await new UserTakeovers(host.RequireSession()).StartAsync(source, user, request, cancel);
        var envelope = RequestIds.Envelope(request.RequestId, actor, request.Cause.Length > 0 ? request.Cause : "user move");
        envelope.StartJobs = command;
        var reply = await writes.CommitAsync(envelope, cancel);
        return new WriteReply
        {
            Index = reply.Index,
            Versions = { reply.Versions },
            Notes = { notes },
        };
    }

    /// <param name="component">The component to search, or empty for all components.</param>
    private List<User> Find(ReadView view, string component, Model.Users.UserName name)
    {
        var users = host.RequireStore().Users;
        var components =
            component.Length > 0 ? [component] : view.State.UserCounts.Keys.Select(instance => instance.Component).Distinct();
        return [.. components.Select(item => users.Get(item, name.Key)).OfType<User>()];
    }

    private static RpcException NotFound(string component, string name)
    {
        var scope = component.Length > 0 ? $" in {Clip.To(component, Names.MaxName)}" : "";
        return Errors.NotFound($"There is no user {Clip.To(name, Names.MaxName)}{scope}; 'pryvd user add' adds one.");
    }

    private static string Subject(string component, IReadOnlyList<string> names)
    {
        const int maxListed = 5;
        return $"user/{component}: {string.Join(", ", names.Take(maxListed))}{(names.Count > maxListed ? $" and {names.Count - maxListed} more" : "")}";
    }
}
