using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Notices;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

/// <summary>Builds the HTTP request that each notification service expects.</summary>
internal static class WebForms
{
    /// <summary>Discord rejects more than 2,000 characters, and ntfy turns more than 4,096 bytes into an attachment.</summary>
    private const int MostOfDiscord = 1_900;
    private const int MostOfNtfy = 1_300;
    private const int MostOfOthers = 20_000;

    /// <summary>Telegram rejects more than 4,096 characters, and most chat services have a similar limit.</summary>
    private const int MostOfTemplate = 3_800;

    private const string Alerts = "/api/v2/alerts";

    /// <summary>Alertmanager treats an alert as resolved unless it is sent again within this time.</summary>
    private static readonly TimeSpan AlertsLast = TimeSpan.FromMinutes(5);

    public static HttpRequestMessage Of(ReceiverSetting setting, Letter letter) => setting.Form switch
    {
        ReceiverForm.Slack => Post(setting, new JsonObject { ["text"] = Escaped($"*{letter.Title}*\n{Clip.To(letter.Text, MostOfOthers)}") }),
        ReceiverForm.Discord => Post(setting, new JsonObject
        {
            ["content"] = Clip.To($"**{letter.Title}**\n{letter.Text}", MostOfDiscord),
            ["allowed_mentions"] = new JsonObject { ["parse"] = new JsonArray() },
        }),
        ReceiverForm.Teams => Post(setting, Card(letter)),
        ReceiverForm.Ntfy => Ntfy(setting, letter),
        _ when setting.Body.Length == 0 => Post(setting, Plain(letter)),
        _ => Post(setting, Filled(JsonNode.Parse(setting.Body), letter)),
    };

    /// <summary>Creates the request for a dead man's switch, which needs no body.</summary>
    public static HttpRequestMessage OfCall(ReceiverSetting setting) => With(setting, new HttpRequestMessage(HttpMethod.Get, setting.To));

    /// <summary>
    /// Creates a request with all current alerts. Alertmanager forgets them when it restarts, so they are sent repeatedly.
    /// </summary>
    public static HttpRequestMessage OfAlerts(ReceiverSetting setting, string cluster, IReadOnlyList<Notice> notices, Func<Notice, TimeSpan> age, DateTimeOffset now) => With(setting, new HttpRequestMessage(
        HttpMethod.Post, setting.To.EndsWith(Alerts, StringComparison.Ordinal) ? setting.To : setting.To.TrimEnd('/') + Alerts)
    {
        Content = Json(new JsonArray([.. notices.Select(notice => (JsonNode)new JsonObject
        {
            ["labels"] = new JsonObject
            {
                ["alertname"] = "Pryvd" + CultureInfo.InvariantCulture.TextInfo.ToTitleCase(notice.Kind.Word()),
                ["cluster"] = cluster,
                ["subject"] = notice.Subject,
                ["severity"] = notice.IsOutage ? "critical" : "warning",
            },
            ["annotations"] = new JsonObject { ["summary"] = notice.Text, ["code"] = notice.Code.Name },

            // Without a start time, Alertmanager uses the end time.
            ["startsAt"] = (now - age(notice)).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
            ["endsAt"] = (now + AlertsLast).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
        })])),
    });

    /// <summary>Expands the placeholders in a command argument or request body.</summary>
    public static string Fill(string text, Letter letter) => Placeholders.Fill(text, name => name switch
    {
        "title" => letter.Title,
        "text" => Clip.To(letter.Text, MostOfTemplate),
        "cluster" => letter.Cluster,
        _ => $"${{{name}}}",
    });

    private static JsonObject Plain(Letter letter) => new() { ["cluster"] = letter.Cluster, ["title"] = letter.Title, ["text"] = letter.Text };

    private static HttpRequestMessage Post(ReceiverSetting setting, JsonNode? body) => With(setting, new HttpRequestMessage(HttpMethod.Post, setting.To) { Content = Json(body) });

    /// <summary>Adds the receiver's configured headers, which override the default ones.</summary>
    private static HttpRequestMessage With(ReceiverSetting setting, HttpRequestMessage request)
    {
        // Discord rejects requests without a user agent.
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("pryvd", null));
        foreach (var (name, value) in setting.Headers)
        {
            _ = TrySet(request.Headers, name, value) || (request.Content is { } content && TrySet(content.Headers, name, value));
        }

        return request;
    }

    /// <summary>
    /// Returns false for a header that belongs to another collection, such as Content-Type. Removing such a header would throw,
    /// so it is added first as a test.
    /// </summary>
    private static bool TrySet(HttpHeaders headers, string name, string value) =>
        headers.TryAddWithoutValidation(name, value) && headers.Remove(name) && headers.TryAddWithoutValidation(name, value);

    private static ByteArrayContent Json(JsonNode? body) => new(Encoding.UTF8.GetBytes(body?.ToJsonString() ?? "null")) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } };

    /// <summary>The text is the body. Everything else goes into headers, which allow only one line of ASCII.</summary>
    private static HttpRequestMessage Ntfy(ReceiverSetting setting, Letter letter)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, setting.To) { Content = new StringContent(Clip.To(letter.Text, MostOfNtfy)) };
        request.Headers.Add("Title", letter.Title.All(sign => char.IsAscii(sign) && !char.IsControl(sign)) ? letter.Title : $"=?UTF-8?B?{Convert.ToBase64String(Encoding.UTF8.GetBytes(letter.Title))}?=");
        request.Headers.Add("Priority", letter.IsUrgent ? "high" : "default");
        var alertTag = letter.IsUrgent ? "rotating_light" : "warning";
        request.Headers.Add("Tags", letter.IsAllWell ? "white_check_mark" : alertTag);
        return With(setting, request);
    }

    /// <summary>Builds the adaptive card that a Teams workflow accepts.</summary>
    private static JsonObject Card(Letter letter) => new()
    {
        ["type"] = "message",
        ["attachments"] = new JsonArray(new JsonObject
        {
            ["contentType"] = "application/vnd.microsoft.card.adaptive",
            ["content"] = new JsonObject
            {
                ["type"] = "AdaptiveCard",
                ["version"] = "1.2",
                ["body"] = new JsonArray(
                    new JsonObject { ["type"] = "TextBlock", ["weight"] = "bolder", ["wrap"] = true, ["text"] = letter.Title },
                    new JsonObject { ["type"] = "TextBlock", ["wrap"] = true, ["text"] = Clip.To(letter.Text, MostOfOthers).Replace("\n", "\n\n", StringComparison.Ordinal) }),
            },
        }),
    };

    /// <summary>Slack treats these three characters as markup, which could for example mention a whole channel.</summary>
    private static string Escaped(string text) =>
        text.Replace("&", "&amp;", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal).Replace(">", "&gt;", StringComparison.Ordinal);

    /// <summary>Expands placeholders inside the parsed JSON strings, so that values need no quoting.</summary>
    private static JsonNode? Filled(JsonNode? node, Letter letter) => node switch
    {
        JsonObject fields => new JsonObject(fields.Select(field => KeyValuePair.Create(field.Key, Filled(field.Value, letter)))),
        JsonArray items => new JsonArray([.. items.Select(item => Filled(item, letter))]),
        JsonValue value when value.TryGetValue<string>(out var text) => Fill(text, letter),
        _ => node?.DeepClone(),
    };
}
