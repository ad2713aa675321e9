using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Notify;

namespace Pryvd.Tests.Notify;

public sealed class TextEscapingTests
{
    [Theory]
    [InlineData("a\u001b[2Jb", @"a\u001b[2Jb")]
    [InlineData("a\u202eb\u2066c\u009b", @"a\u202eb\u2066c\u009b")]
    [InlineData("a\r\nb", @"a\r\nb")]
    [InlineData("Zoë 北京", "Zoë 北京")]
    public void A_notification_shows_control_and_direction_characters_as_text(string text, string expected)
    {
        var notification = new Notification("prod", [new Notice(AlertCode.RunFailed, "instance/nightly/0", text)], [], 0);

        Assert.Equal(expected, TextEscaping.OneLine(text));
        Assert.Contains(expected, notification.Title, StringComparison.Ordinal);
        Assert.Contains(expected, notification.Text, StringComparison.Ordinal);
    }
}
