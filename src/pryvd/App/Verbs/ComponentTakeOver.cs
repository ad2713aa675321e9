using System.CommandLine;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

[SupportedOSPlatform("linux")]
internal static class ComponentTakeOver
{
    /// <summary>Typical disk copy speed, used to estimate the duration.</summary>
    private const double CopyBytesPerSecond = 100e6;

    public static Verb Create(GlobalOptions globals)
    {
        var file = new Argument<string[]>("FILE")
        {
            Description = "The compose file and its override files, or the file imported from them",
            Arity = ArgumentArity.OneOrMore,
        };
        var project = new Option<string?>("--project")
        {
            Description = "Name of the project in compose [default: as in the file]",
            HelpName = "NAME",
        };
        var yes = Flags.Yes();
        return new Verb(
            "take-over",
            "Migrate a compose project that runs on this machine into the cluster, with its data",
            "pryvd component take-over compose.yaml",
            "pryvd component take-over wiki.yaml --project docs --yes"
        )
        {
            file,
            project,
            yes,
        }.WithAction(globals, async call =>
        {
            using var takeOver = await ProjectTakeOver.OpenAsync(call);
            var engine = takeOver.Engine;
            var input = await ProjectFile.ReadAsync(
                call,
                known => engine.SettingsOf(call.Value(project) ?? known),
                call.Value(file)![0],
                call.Value(file)![1..]
            );
            var (name, spec) = (call.Value(project) ?? input.Spec.Name, input.Spec);
            if (spec.WithAllParts().Parts.FirstOrDefault(part => part.RunsApart) is { } database)
            {
                var key = database.IsReplicated ? "replicas" : "archive";
                throw CliException.Failed(
                    $"The service {database.Name} has '{key}', which a take-over does not support.",
                    $"remove '{key}' for the take-over, then add it again and apply the file"
                );
            }

            var (containers, mounts) = engine.Find(name);
            var folders = ProjectFolder.Collect(spec, mounts, Directory.Exists);
            engine.RequireNoOtherWriters(name, folders);
            await takeOver.PlanAsync(spec.Name, input.Files);
            var journal = new TakeOverJournal(name, spec.Name, engine.Path, TakeOverStage.Copying, containers);
            var starters = new ProjectStarters("/");
            var units = starters.Units(name, journal.Folder);
            if (starters.RestartingUnits(units).ToList() is [var unit, ..])
            {
                throw CliException.Failed(
                    $"{unit} runs {name} and would restart the project as soon as it stops.",
                    $"'systemctl disable --now {unit}', start the project with 'docker compose up -d' in {journal.Folder}, and try again"
                );
            }

            Show(
                call,
                containers,
                folders,
                mounts,
                units
                    .Select(starter => $"Disables: {starter}, which starts {name}")
                    .Concat(
                        starters
                            .Lines(name, journal.Folder)
                            .Select(line => $"Stays: {line}, which starts {name}. Remove this line yourself")
                    )
            );
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{name} stops while its last changes are copied, and {spec.Name} starts in its place. If the project "
                    + $"does not become healthy, {name} is started again."
            );

            File.Delete(takeOver.Folder.Log);
            await new ArtifactUpload(call).Upload(input.Files);
            var copy = new ProjectCopy(folders, takeOver.HomeOf(spec.Name), takeOver.Folder.Work, takeOver.Log);
            await takeOver
                .CreateTakeOver(engine, spec.Name, input.Files, isLast =>
                    isLast ? copy.CopyFinalAsync(call.Stop) : copy.CopyLiveAsync(call.Stop)
                )
                .RunAsync(journal, call.Terminal.Clock);
            call.Output.Print(
                new JsonObject { ["component"] = spec.Name, ["project"] = name },
                $"When you no longer need the old containers, remove them with 'docker compose -p {name} rm', and their volumes with 'docker volume rm'.",
                $"To roll back instead: '{Suggestion.Stop.For(spec.Name)}', then 'docker compose up -d "
                    + "--force-recreate' in the project folder. Data written since the take-over is in "
                    + $"{takeOver.HomeOf(spec.Name)}."
            );
        });
    }

    private static void Show(
        Call call,
        IReadOnlyList<ProjectContainer> containers,
        IReadOnlyList<ProjectFolder> folders,
        IReadOnlyList<ProjectMount> mounts,
        IEnumerable<string> starters
    )
    {
        if (call.Output.IsJson)
        {
            return;
        }

        var notCopied = mounts
            .Where(mount => mount.IsWritable && !folders.Any(folder => folder.Source == mount.Source))
            .Select(mount => mount.Name)
            .Distinct();
        var sizes = folders.Select(folder => folder.IsFile ? 0 : DirectoryTree.Size(folder.Source)).ToList();
        string[] lines =
        [
            $"Stops: {string.Join(", ", containers.Where(container => container.WasRunning).Reverse().Select(container => container.Name))}",
            .. folders.Zip(sizes, (folder, size) =>
                $"Copies: {folder.Name} to {folder.HomePath[1..]} in the project's data "
                + $"folder{(folder.IsFile ? "" : $", {CurrentMetrics.Size(size)}")}"
            ),
            .. notCopied.Select(name => $"Leaves: {name}"),
            .. starters,
            "Takes: about "
                + $"{DurationText.Format(TimeSpan.FromSeconds(1 + Math.Ceiling(sizes.Sum() / CopyBytesPerSecond)))} while the "
                + "project keeps running, then a short downtime while its programs restart",
        ];
        lines.ToList().ForEach(line => call.Terminal.Out.WriteLine(Visible.Sanitize(line)));
    }
}
