using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentApply
{
    public static Verb Create(GlobalOptions globals)
    {
        var files = ComponentArguments.Files();
        var ifVersion = Flags.IfVersion();
        ifVersion.Description = "Apply a single component only if it has this version; 0 means that it must not exist";
        var detach = ComponentArguments.Detach();
        var pull = new Option<bool>("--pull")
        {
            Description = "Check the registries for newer versions of the images in the files, and show which have changed",
        };
        var noBuild = ComponentArguments.NoBuild();
        var withoutData = new Option<bool>("--without-data")
        {
            Description = "Apply a compose project even if a service would start without its existing compose data",
        };
        var rehearsal = new RehearsalOptions();
        var yes = Flags.Yes();
        return new Verb(
            "apply",
            "Apply component files to the cluster; if one is rejected, none is applied",
            "pryvd component apply core.yaml registry.yaml",
            "pryvd component apply core.yaml --yes --timeout 2m",
            "pryvd component apply compose.yaml",
            "pryvd component apply shop.yaml --rehearse",
            "pryvd component apply wiki.yaml --pull"
        )
        {
            files,
            ifVersion,
            pull,
            noBuild,
            withoutData,
            rehearsal.Rehearse,
            rehearsal.Keep,
            rehearsal.NoIsolation,
            detach,
            yes,
        }.WithAction(globals, async call =>
        {
            var rehearse = rehearsal.Read(call);
            var loaded = await ComponentFiles.Read(call, call.Value(files), call.Value(pull), isBuilt: !call.Value(noBuild));
            if (loaded.Secrets.Project is { } project)
            {
                await project.ConfirmAsync(call, call.Value(yes), call.Value(withoutData));
            }

            if (rehearse is not null)
            {
                await new CloneFlow(call, call.Value(yes)).RehearseAsync(loaded, rehearse, call.Value(detach));
                return;
            }

            await new ApplyFlow(call, loaded).Run(call.Value(yes), call.Value(detach), call.Value(ifVersion));
        });
    }
}
