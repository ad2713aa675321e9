using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Folders;

/// <summary>Records the files that <c>pryvd cp</c> has copied from a mounted folder to their own place in a checkout.</summary>
/// <param name="service">The source of the copy, such as shop/web.</param>
internal sealed class FetchRecorder(Call call, string service)
{
    private static readonly ReadMode Stale = new() { Stale = true };

    private readonly string _project = service.Split('/')[0];

    /// <param name="source">The copied path in the container.</param>
    /// <param name="target">The local path of the copy.</param>
    /// <param name="written">The paths below both, each empty or with a leading separator.</param>
    public async Task RunAsync(string source, string target, IReadOnlyList<string> written)
    {
        var checkouts = AndAbove(target).Where(MayHaveComposeFile).ToList();
        if (checkouts.Count == 0)
        {
            return;
        }

        try
        {
            var (mounts, localTarget) = (await MountsAsync(), Path.TrimEndingDirectorySeparator(target));
            var fetched = (
                from path in written
                let names = HomePath.Split(source + ComposeFolder.ToComposePath(path))
                let mount = mounts.FindLast(mount => names.AsSpan().StartsWith(mount.Target))
                where mount.Source is not null && (names.Length > mount.Target.Length || File.Exists(localTarget + path))
                from checkout in checkouts
                where Path.Combine([checkout, .. mount.Source!, .. names[mount.Target.Length..]]) == localTarget + path
                let name = string.Join('/', names[mount.Target.Length..].Prepend(mount.Folder))
                select (Checkout: checkout, Name: name, File: LocalFile.At(localTarget + path, hasMode: name != mount.Folder))
            ).GroupBy(file => file.Checkout);
            var id = FetchRecord.NewId();
            foreach (var files in fetched)
            {
                var record = await FetchRecord.ForAsync(call, files.Key, _project);
                record.Update("", files.Select(item => (item.Name, (FetchedFile?)new FetchedFile(item.File.Fingerprint, id))));
            }
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            // The source is no compose project, so no deploy sends these files.
        }
        catch (Exception failure) when (failure is RpcException or CliException or IOException or UnauthorizedAccessException)
        {
            var reason = (failure as RpcException)?.Status.Detail ?? failure.Message;
            Report.Note(call.Terminal, Visible.Sanitize($"the next deploy may take these files for your own changes: {reason}"));
        }
    }

    private static IEnumerable<string> AndAbove(string folder)
    {
        for (var above = Path.TrimEndingDirectorySeparator(folder); above is not null; above = Path.GetDirectoryName(above))
        {
            yield return above;
        }
    }

    /// <summary>A compose file can have any name.</summary>
    private static bool MayHaveComposeFile(string folder) =>
        Directory.Exists(folder) && Directory.EnumerateFiles(folder, "*.y*ml", new EnumerationOptions()).Any();

    /// <summary>
    /// Returns the volumes of the service, outer ones first. The source is the path in the project's folder, or null for any
    /// other volume. The reads are stale, because a copy needs no leader.
    /// </summary>
    private async Task<List<(string[] Target, string[]? Source, string Folder)>> MountsAsync()
    {
        var vars = await Pages.All(call, new ListVarsRequest { Scope = $"{VarScope.ForComponent(_project)}", Mode = Stale });
        var sources = new ExistingProject(vars.Vars, []).Record.Sources.Where(item => item.Key.StartsWith('.')).ToList();
        if (sources.Count == 0)
        {
            return [];
        }

        var request = new GetComponentRequest { Name = _project, Mode = Stale };
        var reply = await call.Read(options => call.Daemon.Components.GetComponentAsync(request, options));
        var processes = SpecJson.Read(reply.Component.SpecJson).PartProcesses.ToList();
        var named = processes.FindAll(process => process.Name == service.Split('/')[^1]);
        return
        [
            .. from process in named.Count > 0 ? named : processes
            from folder in process.Part.Folders
            let source = sources.Find(item => item.Value.Name == folder.Value).Key
            orderby folder.Key.Length
            select (HomePath.Split(folder.Key), source is null ? null : HomePath.Split(source), folder.Value),
        ];
    }
}
