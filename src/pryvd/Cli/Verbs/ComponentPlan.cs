using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class ComponentPlan
{
    // As in terraform plan, separate exit codes distinguish pending changes from an error.
    private const int Changes = 1;
    private const int Error = 255;

    public static Verb Create(GlobalOptions globals)
    {
        var files = ComponentArguments.Files();
        var noBuild = ComponentArguments.NoBuild();
        return new Verb(
            "plan",
            "Show what applying files would change (exit 0: no changes, 1: changes, 255: an error)",
            "pryvd component plan core.yaml"
        )
        {
            files,
            noBuild,
        }.WithAction(globals, async call =>
        {
            try
            {
                var loaded = await ComponentFiles.Read(call, call.Value(files), isPulled: false, isBuilt: !call.Value(noBuild));
                loaded.Secrets.Project?.Warn(call, loaded.Secrets.Project.Imported.Services);
                var plan = await new ApplyFlow(call, loaded).Plan();
                var sent = loaded.Secrets.Project?.Folders.Lines.ToList() ?? [];
                call.Output.Print(
                    ComponentJson.Plan(plan),
                    [.. ComponentFormatter.Lines(call, plan).Concat(loaded.Secrets.Lines).Concat(sent).Select(Visible.InFile)]
                );
                return ComponentFormatter.Changes(plan) || loaded.Secrets.Values.Count + sent.Count > 0 ? Changes : ExitCode.Done;
            }
            catch (Exception e)
            {
                Report.Failure(globals.Terminal, await call.Explain(e), call.WantsJsonErrors);
                return Error;
            }
        });
    }
}
