using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Client;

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
        var checkouts = FetchRecord.AndAbove(target).Where(MayHaveComposeFile).ToList();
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
                where mount.Source is not null && names.Length > mount.Target.Length
                from checkout in checkouts
                where Path.Combine([checkout, .. mount.Source!, .. names[mount.Target.Length..]]) == localTarget + path
                select (Checkout: checkout, Path: localTarget + path)
            ).GroupBy(file => file.Checkout, file => file.Path);
            foreach (var files in fetched)
            {
                (await FetchRecord.ForAsync(call, _project)).Add(files.Key, files);
            }
        }
        catch (RpcException failure) when (failure.StatusCode is StatusCode.NotFound or StatusCode.Unimplemented)
        {
            // The source is no compose project, so no deploy sends these files.
        }
        catch (Exception failure) when (failure is RpcException or CliException or IOException or UnauthorizedAccessException)
        {
            var reason = (failure as RpcException)?.Status.Detail ?? failure.Message;
            Report.Note(call.Terminal, Visible.Sanitize($"the next deploy may take these files for your own changes: {reason}"));
        }
    }

    /// <summary>A compose file can have any name.</summary>
    private static bool MayHaveComposeFile(string folder) =>
        Directory.Exists(folder) && Directory.EnumerateFiles(folder, "*.y*ml", new EnumerationOptions()).Any();

    /// <summary>
    /// Returns the volumes of the service, outer ones first. The source is the path in the project's folder, or null for any
    /// other volume. The reads are stale, because a copy needs no leader.
    /// </summary>
    private async Task<List<(string[] Target, string[]? Source)>> MountsAsync()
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
            select (HomePath.Split(folder.Key), source is null ? null : HomePath.Split(source)),
        ];
    }
}
