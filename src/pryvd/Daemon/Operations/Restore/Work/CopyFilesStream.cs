using Grpc.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>Sends a path of an older copy on this node as a tar archive, for <c>pryvd cp --from</c>.</summary>
internal static class CopyFilesStream
{
    public static readonly StreamKind Kind = new("copy-files", (request, cancel) =>
        Task.Run(() => OpenAsync(request, cancel), cancel)
    )
    {
        IsForJobs = false,
    };

    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(1);

    /// <summary>No program writes to these copies, so no folder can become a link after it was checked.</summary>
    public static bool CanRead(DataCopy copy) => copy.Role is CopyRole.Retired or CopyRole.History or CopyRole.PreUpdate;

    private static async Task<BoundedCommand> OpenAsync(StreamRequest request, CancellationToken cancel)
    {
        if (request.State.Nodes.Find(request.Caller) is { } caller && !caller.MayOperate())
        {
            throw new RpcException(new Status(StatusCode.PermissionDenied, caller.ReadOnlyMessage()));
        }

        var (self, opening) = (request.Context.Self, request.Opening);
        var copy = CopyCatalog.Create(request.Context.Session).Scan().FirstOrDefault(item => item.Id == opening.Since);
        if (copy is null || !CanRead(copy) || !HomePath.IsValid(opening.Path))
        {
            throw Errors.NotFound($"Node {self.Name} no longer has copy {Clip.To(opening.Since, Names.MaxName)}.");
        }

        return (await request.Context.StandbyManager.OpenAsync(copy, cancel)).ReadWith(root => BuildCommand(request, copy, root));
    }

    private static BoundedCommand BuildCommand(StreamRequest request, DataCopy copy, string root)
    {
        // Tar follows the links above the path, and a link in a volume may lead anywhere on this node.
        var names = HomePath.Split(request.Opening.Path);
        DataAnonymizer.RequireDone(request.State, copy.Instance!.Value, root);
        for (var depth = 1; depth <= names.Length; depth++)
        {
            var found = FileStat.FromPath($"{root}/{string.Join('/', names[..depth])}");
            if (found is null || (depth < names.Length && found is not { IsFolder: true }))
            {
                throw Errors.NotFound(
                    $"Copy {copy.Id} does not have that path. It has only the volumes, and no link is followed."
                );
            }
        }

        string[] command = ["/bin/tar", "--no-unquote", "-cf", "-", "-C", root, $"./{string.Join('/', names)}"];
        return new BoundedCommand(command, new Dictionary<string, string>(), "/") { Timeout = MaxRunTime };
    }
}
