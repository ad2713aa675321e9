using Pryvd.Model.Components;

namespace Pryvd.Tests.Planning;

/// <summary>M13: the exact status texts that nodes of version 0.2 write and parse.</summary>
public sealed class StatusNoteTests
{
    [Theory]
    [InlineData("it has run once and ended with exit code 0", StatusNote.Done)]
    [InlineData("its changed checks have not passed yet", StatusNote.ChecksAwaited)]
    [InlineData("its configuration has changed; it waits for a restart", StatusNote.RestartAwaited)]
    [InlineData("its version was verified", StatusNote.Verified)]
    public void A_note_is_its_sentence(string sentence, StatusNote note)
    {
        Assert.Equal(note, LegacyStatusText.Decode(sentence));
        Assert.Equal(sentence, note.Sentence());
        Assert.Equal(StatusNote.None, LegacyStatusText.Decode($"{sentence}!"));
    }

    [Theory]
    [InlineData($"file a.conf {StatusNotes.FormerFile}: no variable 'x'", StatusNote.FormerFile)]
    [InlineData($"file a.conf: {StatusNotes.TemplateRefused}too long", StatusNote.TemplateRefused)]
    [InlineData($"{StatusNotes.NotAgain}variable x is not set", StatusNote.CannotRestart)]
    [InlineData($"version 2 is being prepared: {StatusNotes.Releasing}", StatusNote.Releasing)]
    [InlineData($"version 2 {StatusNotes.GivenUp}, version 1 keeps running", StatusNote.GivenUp)]
    [InlineData($"port 80 {StatusNotes.PortTaken} nginx", StatusNote.PortTaken)]
    [InlineData(StatusNotes.DeletesFormerUsers, StatusNote.DeletingRemovedUsers)]
    [InlineData($"{StatusNotes.HasFormerUsers}disk full", StatusNote.RemovedUsersRemain)]
    public void An_older_node_recognizes_the_note_in_the_legacy_wording(string detail, StatusNote note) =>
        Assert.Equal(note, LegacyStatusText.Decode(LegacyStatusText.Encode(detail)));

    [Theory]
    [InlineData("", StatusNote.None)]
    [InlineData("exit code 1", StatusNote.None)]
    [InlineData("file a.conf could not be made anew, and stays as it was: there is no variable 'x'", StatusNote.FormerFile)]
    [InlineData("file a.conf could not be made anew, and stays as it was: its template does more than it may: it is too long", StatusNote.TemplateRefused)]
    [InlineData("file a.conf could not be made: its template does more than it may: it is too long", StatusNote.TemplateRefused)]
    public void Notes_of_files_have_a_reason(string detail, StatusNote note) => Assert.Equal(note, LegacyStatusText.Decode(detail));
}
