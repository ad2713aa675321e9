using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>A folder or a written file in a project's data, as its node describes it.</summary>
internal sealed class LiveFolder(Call call, string project, string name, CompareFilesReply state)
{
    private const int MaxPathsPerCall = 2_000;

    public CompareFilesReply State => state;

    public bool Exists => state.Kind != MountedFile.Absent;

    public bool IsFile => Exists && state.Kind != MountedFile.Folder;

    public Dictionary<string, SentFile> Sent { get; } = [];

    /// <summary>The live SQLite databases among the paths that were read.</summary>
    public List<string> Databases { get; } = [];

    /// <exception cref="RpcException">The node does not answer, or is too old.</exception>
    public static async Task<LiveFolder> ReadAsync(Call call, string project, string name, bool measures = false)
    {
        var page = await SendAsync(
            call,
            new()
            {
                Component = project,
                Folder = name,
                SentOffset = 0,
                Measure = measures,
            }
        );
        var folder = new LiveFolder(call, project, name, page);
        for (var offset = 0; page.Sent.Count > 0; )
        {
            foreach (var file in page.Sent)
            {
                folder.Sent[file.Path] = new SentFile(file.Fingerprint, file.Fetch, file.Adopted);
            }

            offset += page.Sent.Count;
            page =
                offset < page.SentCount
                    ? await SendAsync(
                        call,
                        new()
                        {
                            Component = project,
                            Folder = name,
                            SentOffset = offset,
                        }
                    )
                    : new();
        }

        return folder;
    }

    /// <summary>Runs an order on the project's node, which must have answered <c>ReadAsync</c>, and returns its exit code.</summary>
    public static async Task<int> RunAsync(Call call, string project, DataOrder order, Stream input, Stream output)
    {
        using var exec = new ExecClient(call) { Input = input, Output = output };
        return await exec.RunAsync(
            new ProgramOrder
            {
                Instance = project,
                Command = { "false" },
                Data = order,
            },
            hasTerminal: false
        );
    }

    /// <summary>Returns all live paths, or null if the node cannot list them.</summary>
    public async Task<Dictionary<string, ListedFile>?> ListAsync()
    {
        if (!Exists || !state.ListsFiles)
        {
            return null;
        }

        using var answer = new MemoryStream();
        if (await RunAsync(call, project, new DataOrder { Action = "list", Folders = { name } }, Stream.Null, answer) != 0)
        {
            throw CliException.Failed("The live files could not be compared, for the reason above.");
        }

        answer.Position = 0;
        return FileListing.Read(answer);
    }

    /// <summary>Returns the live fingerprint of each path.</summary>
    public async Task<Dictionary<string, string>> ReadAsync(IEnumerable<string> paths)
    {
        var found = new Dictionary<string, string>();
        foreach (var some in paths.Chunk(MaxPathsPerCall))
        {
            var reply = await SendAsync(
                call,
                new()
                {
                    Component = project,
                    Folder = name,
                    Paths = { some },
                }
            );
            foreach (var (index, path) in some.Index())
            {
                found[path] = reply.Live.ElementAtOrDefault(index) ?? MountedFile.Absent;
            }

            Databases.AddRange(reply.Databases);
        }

        return found;
    }

    public static Task<CompareFilesReply> SendAsync(Call call, CompareFilesRequest request) =>
        call.Once(options => call.Daemon.Data.CompareFilesAsync(request, options), Call.DefaultLongTimeout);
}
