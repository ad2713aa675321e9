using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Guard.Containers;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Specs.Compose;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Agent.Images;

/// <summary>Asks the registries once a day, while this node is the leader, whether the deployed tags have moved.</summary>
/// <param name="isService">Whether systemd runs this daemon.</param>
internal sealed class RegistryWatch(NodeHost host, MemberSession session, LeaderCalls leader, bool isService)
{
    private readonly long _started = host.Clock.GetTimestamp();

    public PeriodicTask Periodic => new("looking for newer images", TimeSpan.FromSeconds(5), RunAsync);

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        var uptime = isService ? host.Clock.GetElapsedTime(_started) : TimeSpan.Zero;
        if (
            !session.Leads
            || !UpdateChecks.IsOn(state, SettingRule.CheckImages)
            || !UpdateChecks.IsDue(state, uptime, state.Vars.Find(ImageTags.Variable)?.TimeMs ?? 0, session.Time.NowMs)
            || !ImageTags.Deployed(state).Any()
        )
        {
            return;
        }

        try
        {
            // The first write uses up the day, so that a change of the leader repeats no request.
            var known = ImageTags.ToJson(ImageTags.Read(state));
            await WriteAsync(known);
            var found = ImageTags.ToJson(await CheckAsync(state, cancel));
            await (found == known ? Task.CompletedTask : WriteAsync(found));
        }
        catch (Exception failure) when (failure is RpcException or NotLeaderException or TimeoutException)
        {
            host.Logger.LogInformation("The check for newer images was not recorded: {Reason}", failure.Message);
        }
    }

    private async Task<Dictionary<string, TagState>> CheckAsync(ClusterState state, CancellationToken cancel)
    {
        var (known, found) = (ImageTags.Read(state), new Dictionary<string, TagState>(StringComparer.Ordinal));
        var architectures = state
            .Nodes.Active.Select(Architectures.ValueOf)
            .OfType<string>()
            .Append(Processor.Architecture)
            .ToHashSet();
        var images = ImageTags.Deployed(state).GroupBy(item => ImageName.WithTag(item.Service.Image!.Name));
        foreach (var users in images.Take(ImageTags.MaxCount))
        {
            var (project, service) = users.First();
            var earlier = known.GetValueOrDefault(service.Image!.Name);
            var login = await FindLoginAsync(service.Image.Name, project.Name, cancel);
            using var registry = new RegistryClient(users.Key, login ?? "");
            var ids = users.Select(item => item.Service.Image!.Id).Distinct().ToList();
            var tag = login is null
                ? new TagState([], []) { Failure = RegistryFailure.Denied }
                : await registry.CheckAsync(ids, architectures, earlier ?? new TagState([], []), cancel);
            foreach (var name in users.Select(item => item.Service.Image!.Name))
            {
                found[name] = tag;
            }
        }

        return found;
    }

    private async Task<string?> FindLoginAsync(string image, string project, CancellationToken cancel)
    {
        try
        {
            return await new RegistryLogins(host, leader).GetAuthAsync(image, RegistryLogins.GrantOf(project), cancel);
        }
        catch (EngineException failure)
        {
            host.Logger.LogWarning("The registry of {Image} is not asked for a newer image: {Reason}", image, failure.Message);
            return null;
        }
    }

    private Task<CommandReply> WriteAsync(string json)
    {
        var write = new VarWrite
        {
            Scope = $"{ImageTags.Variable.Scope}",
            Key = ImageTags.Variable.Key,
            Json = ByteString.CopyFromUtf8(json),
        };
        var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), "the daily check for newer images");
        envelope.SetVars = new SetVars { Writes = { write } };
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}
