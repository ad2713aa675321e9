using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Images;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Compares the files of a checkout with a project's live folder, on the node that has it.</summary>
internal sealed class LiveFileComparer(NodeHost host)
{
    public async Task<CompareFilesReply> RunAsync(CompareFilesRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        if (FindAssignment(request) is not { } assignment || assignment.Node.Value == session.NodeId)
        {
            return await RunHereAsync(request);
        }

        var node = session.Store.Read().State.Nodes.Find(assignment.Node);
        if (node is not { IsRemoved: false, IsUnresponsive: false })
        {
            throw Errors.Conflict($"the node of {assignment.Instance} does not answer");
        }

        return await session
            .Channels.Client(node.Id.Value, node.Address)
            .CompareFilesAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken);
    }

    public Task<CompareFilesReply> RunHereAsync(CompareFilesRequest request) => Task.Run(() => Compare(request));

    private Assignment? FindAssignment(CompareFilesRequest request) =>
        host.RequireStore().Read().State.Running.Assignments.ForComponent(request.Component).FirstOrDefault();

    private CompareFilesReply Compare(CompareFilesRequest request)
    {
        if (
            !HomePath.IsValid(request.Folder)
            || !request.Files.All(file => file.Path.StartsWith('/') && HomePath.IsValid(file.Path))
        )
        {
            throw Errors.Invalid("Each path must begin with a slash, and neither it nor the folder may contain '..'.");
        }

        var reply = new CompareFilesReply();
        if (FindAssignment(request) is not { } assignment)
        {
            return reply;
        }

        var home = new AgentPaths(Path.GetFullPath(host.Folder.Path)).RootOf(assignment);
        var copy = new BundleCopy(home, $"/{request.Folder}", account: null);
        try
        {
            using var folder = PinnedPath.Open(home, request.Folder);
            reply.Differs =
                folder is not null
                && Hosting.FileStat.FromPath(folder.Path) is { IsFolder: true }
                && !copy.IsApplied(request.Sha256);
            var services = assignment
                .Spec.Parts.Where(part => part.Folders.Values.Contains(request.Folder))
                .Select(part => part.Name);
            reply.Superseded = reply.Differs && SharedContent.IsKnownTo(services, request.Sha256, home, $"/{request.Folder}");
            var found = copy.Compare(
                request.Files.Select(file => (file.Path, file.Fingerprint, file.Fetched.Length > 0 ? file.Fetched : null))
            );
            var paths = request.Files.Zip(found).ToLookup(item => item.Second, item => item.First.Path);
            reply.SentConflicts.Add(paths[FileComparison.ConflictWithSent]);
            reply.Conflicts.Add(paths[FileComparison.Conflict]);
            return reply;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Errors.Conflict(failure.Message);
        }
    }
}
