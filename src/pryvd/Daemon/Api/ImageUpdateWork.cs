using System.Security.Cryptography;
using System.Text.Json;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;
using Pryvd.Guard;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Specs.Compose;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Api;

/// <summary>Does for a maintenance window what the API does before it commits a deploy: the pull, and the restore point.</summary>
internal sealed class ImageUpdateWork(NodeHost host, LeaderCalls leader, ArtifactStore store)
{
    /// <summary>A restore point gets half of a call's time. The job ends the task when its window closes.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromDays(2);

    public IEnumerable<WorkKind> Kinds => [new(JobWork.Pull, PullAsync), new(JobWork.RestorePoint, TakeRestorePointAsync)];

    private ClusterState State => host.RequireStore().Read().State;

    private async Task<string> PullAsync(WorkRequest request, CancellationToken cancel)
    {
        var (group, name) = (ImageUpdateSteps.GroupOf(request.Job), request.Work.Arguments.Image);
        try
        {
            var pull = new TakeImageRequest { Name = name, Pull = true };
            var content = await new ImageExport(host, leader, store).ResolveAsync(
                pull,
                RegistryLogins.GrantOf(group.Project),
                cancel
            );
            if (content.Kept.Length > 0)
            {
                throw new WorkException(content.Kept);
            }

            var (state, pulled) = (State, new PulledImage(name, content.ImageId, content.Sha256, content.Size));
            foreach (var service in group.FindOutdated(state, [pulled]))
            {
                if (
                    !RejectedImages.Contains(state.Running, state.Running.Components[group.Project], pulled.Id)
                    && await FindChangeAsync(group, service, content, cancel) is { } change
                )
                {
                    throw new WorkException($"the registry's image needs a deploy by hand, because {change}");
                }
            }

            request.Output = pulled.ToOutput();
            return "";
        }
        catch (Exception failure) when (failure is GuardException or ArtifactException or InvalidDataException)
        {
            throw new WorkException(failure.Message);
        }
    }

    private async Task<string?> FindChangeAsync(
        ImageGroup group,
        ProcessSpec service,
        ArtifactContent next,
        CancellationToken cancel
    )
    {
        var images = new DeployedImages(host, store);
        if (await images.ReadAsync(service, cancel) is not var (old, _))
        {
            return "no node has the deployed image, which a rollback would need";
        }

        var archive = store.Find(next.Sha256) ?? throw new WorkException("the pulled image is no longer stored");
        var deployed = ImageArchive.ConfigOf(store.Find(old.Sha256)!);
        if (await IsBuiltAsync(group, service, deployed, cancel))
        {
            return "the deployed image is not in that registry, so it may be a build of your own";
        }

        var change = ImageCompatibility.FindChange(service, group.IsDatabases, old, next)
            ?? ImageReleases.FindChange(service, JsonElement.Parse(deployed), JsonElement.Parse(ImageArchive.ConfigOf(archive)));
        if (change is not null || !group.IsDatabases)
        {
            return change;
        }

        var (before, now) = await Task.Run(
            () => (ImageCollation.Read(store.Find(old.Sha256)!), ImageCollation.Read(archive)),
            cancel
        );
        return before.Length > 0 && before == now ? null : "it may sort text differently";
    }

    /// <summary>A service with 'build' may have the name of a vendor's image. A build that was pushed is the registry's own.</summary>
    private async Task<bool> IsBuiltAsync(ImageGroup group, ProcessSpec service, byte[] config, CancellationToken cancel)
    {
        var image = service.Image!;
        var login = await new RegistryLogins(host, leader).GetAuthAsync(
            image.Name,
            RegistryLogins.GrantOf(group.Project),
            cancel
        );
        using var registry = new RegistryClient(ImageName.WithTag(image.Name), login);
        string[] digests = [$"sha256:{Convert.ToHexStringLower(SHA256.HashData(config))}", image.Id];
        return await registry.LacksAllAsync(digests.Distinct(), cancel);
    }

    private async Task<string> TakeRestorePointAsync(WorkRequest request, CancellationToken cancel)
    {
        if (ImageUpdateSteps.GroupOf(request.Job).CreateDeploy(State, ImageUpdateSteps.PulledOf(request.Job)) is not { } deploy)
        {
            return "";
        }

        // Nobody reads a plan here, so an earlier failure must not excuse this one.
        var points = new NewImagePoints(host.RequireSession(), leader, new FailedRestorePoints(), [deploy.Spec]);
        string failure;
        try
        {
            failure = (await points.TakeAsync(DateTime.UtcNow + CallTimeout, cancel)).FirstOrDefault() ?? "";
        }
        catch (RpcException) when (!cancel.IsCancellationRequested)
        {
            failure = "its data has no restore point";
        }

        // With a rollback of the data, the update makes a copy of its own.
        return deploy.RollsBackData ? "" : failure;
    }
}
