using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Collects in a run's record what it has done, and turns that into the report.</summary>
internal static class MaintenanceReport
{
    /// <summary>The services that have a newer image, as users name them.</summary>
    public static readonly JobField<IReadOnlyList<string>> Updated = JobField.List("updated");

    private const int MaxNotes = 50;

    private static readonly JobField<string> Result = JobField.Text("result");
    private static readonly JobField<IReadOnlyList<string>> Notes = new(
        "notes",
        text => text.Split('\n', StringSplitOptions.RemoveEmptyEntries),
        notes => string.Join('\n', notes)
    );

    public static Job Add(Job run, string sentence) =>
        run.Get(Notes).Count >= MaxNotes ? run : run.With(Notes, [.. run.Get(Notes), Clean(sentence)]);

    /// <summary>Returns the step's result that ends the run.</summary>
    public static StepResult End(Job run, StepOutcome outcome, string sentence)
    {
        var ended = run.With(Result, Clean(sentence)) with { Work = null };
        return new StepResult(outcome, string.Join(' ', SentencesOf(ended))) { Job = ended };
    }

    public static StepResult Fail(Job run, string reason) =>
        End(run, StepOutcome.Fail, $"The maintenance has stopped at a failure: {reason}");

    /// <summary>Returns the report of a run that has ended, with the result first.</summary>
    public static IReadOnlyList<string> SentencesOf(Job run)
    {
        List<string> sentences = [run.Get(Result) is { Length: > 0 } result ? result : "The maintenance was cancelled."];
        if (run.Get(Updated) is { Count: > 0 } services)
        {
            sentences.Add($"The images of {JobMessages.Names(services)} were updated.");
        }

        sentences.AddRange(run.Get(Notes));
        return sentences;
    }

    private static string Clean(string sentence) =>
        Sentence.WithPeriod(Clip.AtWord(TextEscaping.OneLine(sentence), Job.MaxMessage));
}
