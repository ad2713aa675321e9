using Pryvd.Model.Components;

namespace Pryvd.Tests.Planning;

/// <summary>Statuses that were stored without a reason code keep their meaning.</summary>
public sealed class StatusReasonTests
{
    [Theory]
    [InlineData("it has run once and ended with exit code 0", StatusReason.Done)]
    [InlineData("its changed checks have not passed yet", StatusReason.ChecksAwaited)]
    [InlineData("its configuration has changed; it waits for a restart", StatusReason.RestartAwaited)]
    [InlineData("its version was verified", StatusReason.Verified)]
    public void A_status_reason_maps_to_its_exact_sentence(string sentence, StatusReason reason)
    {
        Assert.Equal(reason, LegacyStatusText.Decode(sentence));
        Assert.Equal(sentence, reason.Sentence());
        Assert.Equal(StatusReason.None, LegacyStatusText.Decode($"{sentence}!"));
    }

    [Theory]
    [InlineData("", StatusReason.None)]
    [InlineData("exit code 1", StatusReason.None)]
    [InlineData("file a.conf could not be made anew, and stays as it was: there is no variable 'x'", StatusReason.FormerFile)]
    [InlineData(
        "file a.conf could not be made anew, and stays as it was: its template does more than it may: it is too long",
        StatusReason.TemplateRefused
    )]
    [InlineData(
        "file a.conf could not be made: its template does more than it may: it is too long",
        StatusReason.TemplateRefused
    )]
    public void Status_reasons_about_files_are_recognized_with_their_detail(string detail, StatusReason reason) =>
        Assert.Equal(reason, LegacyStatusText.Decode(detail));
}
