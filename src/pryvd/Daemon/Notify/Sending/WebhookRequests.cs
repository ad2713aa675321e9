using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

/// <summary>Builds the HTTP request that each notification service expects.</summary>
internal static class WebhookRequests
{
    /// <summary>Discord rejects more than 2,000 characters, and ntfy turns more than 4,096 bytes into an attachment.</summary>
    private const int MaxDiscordLength = 1_900;
    private const int MaxNtfyLength = 1_300;
    private const int MaxDefaultLength = 20_000;

    /// <summary>Telegram rejects more than 4,096 characters, and most chat services have a similar limit.</summary>
    private const int MaxTemplateLength = 3_800;

    /// <summary>Teams rejects more than 28 KB, and JSON escapes make the text longer.</summary>
    private const int MaxTeamsLength = 4_000;

    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss'Z'";

    private const string AlertsPath = "/api/v2/alerts";

    /// <summary>Alertmanager treats an alert as resolved unless the alert is sent again within this time.</summary>
    private static readonly TimeSpan AlertTtl = TimeSpan.FromMinutes(5);

    public static HttpRequestMessage Create(ReceiverSetting setting, Notification notification) =>
        setting.Type switch
        {
            ReceiverType.Slack => Post(
                setting,
                new JsonObject
                {
                    ["text"] = EscapeForSlack($"*{notification.Title}*\n{Clip.To(notification.Text, MaxDefaultLength)}"),
                }
            ),
            ReceiverType.Discord => Post(
                setting,
                new JsonObject
                {
                    ["content"] = Clip.To($"**{notification.Title}**\n{notification.Text}", MaxDiscordLength),
                    ["allowed_mentions"] = new JsonObject { ["parse"] = new JsonArray() },
                }
            ),
            ReceiverType.Teams => Post(setting, Card(notification)),
            ReceiverType.Ntfy => Ntfy(setting, notification),
            _ when setting.Body.Length == 0 => Post(setting, Plain(notification)),
            _ => Post(setting, Filled(JsonNode.Parse(setting.Body), notification)),
        };

    /// <summary>Creates the request for a dead man's switch, which needs no body.</summary>
    public static HttpRequestMessage CreatePing(ReceiverSetting setting) =>
        WithHeaders(setting, new HttpRequestMessage(HttpMethod.Get, setting.To));

    /// <summary>
    /// Creates a request with all current alerts. Alertmanager forgets them when it restarts, so they are sent repeatedly.
    /// </summary>
    public static HttpRequestMessage CreateAlerts(
        ReceiverSetting setting,
        string cluster,
        IReadOnlyList<Notice> notices,
        DateTimeOffset now
    )
    {
        var url = setting.To.TrimEnd('/');
        var request = new HttpRequestMessage(
            HttpMethod.Post,
            url.EndsWith(AlertsPath, StringComparison.Ordinal) ? url : url + AlertsPath
        )
        {
            Content = Json(new JsonArray([.. notices.Select(notice => ToAlert(cluster, notice, now))])),
        };
        return WithHeaders(setting, request);
    }

    private static JsonObject ToAlert(string cluster, Notice notice, DateTimeOffset now)
    {
        // Always send a start time. If it is missing, Alertmanager uses the alert's end time as the start time.
        var nowMs = now.ToUnixTimeMilliseconds();
        var start = DateTimeOffset.FromUnixTimeMilliseconds(notice.SinceMs > 0 ? Math.Min(notice.SinceMs, nowMs) : nowMs);
        return new JsonObject
        {
            ["labels"] = new JsonObject
            {
                ["alertname"] = "Pryvd" + CultureInfo.InvariantCulture.TextInfo.ToTitleCase(notice.Kind.Word()),
                ["cluster"] = cluster,
                ["subject"] = TextEscaping.OneLine(notice.Subject),
                ["severity"] = notice.Severity.Word(),
                ["code"] = notice.Code.Name,
            },
            ["annotations"] = new JsonObject
            {
                ["summary"] = TextEscaping.OneLine(notice.Text),
                ["code"] = notice.Code.Name,
                ["description"] = TextEscaping.OneLine(notice.Effect),
                ["action"] = TextEscaping.OneLine(notice.Command),
            },
            ["startsAt"] = start.ToString(TimeFormat, CultureInfo.InvariantCulture),
            ["endsAt"] = (now + AlertTtl).ToString(TimeFormat, CultureInfo.InvariantCulture),
        };
    }

    /// <summary>Expands the placeholders in a command argument or request body.</summary>
    public static string Fill(string text, Notification notification) => Placeholders.Expand(text, name => name switch
            {
                "title" => notification.Title,
                "text" => Clip.To(notification.Text, MaxTemplateLength),
                "cluster" => notification.Cluster,
                "severity" => notification.Severity.Word(),
                _ => $"${{{name}}}",
            });

    private static JsonObject Plain(Notification notification) =>
        new()
        {
            ["cluster"] = notification.Cluster,
            ["severity"] = notification.Severity.Word(),
            ["title"] = notification.Title,
            ["text"] = notification.Text,
        };

    private static HttpRequestMessage Post(ReceiverSetting setting, JsonNode? body) =>
        WithHeaders(setting, new HttpRequestMessage(HttpMethod.Post, setting.To) { Content = Json(body) });

    /// <summary>Adds the receiver's configured headers, which override the default ones.</summary>
    private static HttpRequestMessage WithHeaders(ReceiverSetting setting, HttpRequestMessage request)
    {
        // Discord rejects requests without a user agent.
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("pryvd", null));
        request.Headers.Authorization = UrlLogin.ToHeader(request.RequestUri);
        foreach (var (name, value) in setting.Headers)
        {
            _ = TrySet(request.Headers, name, value) || (request.Content is { } content && TrySet(content.Headers, name, value));
        }

        return request;
    }

    /// <summary>
    /// Sets a header. Returns false if this collection does not accept the header, as with Content-Type. The method first tries
    /// to add the header, because removing an unsupported header would throw.
    /// </summary>
    private static bool TrySet(HttpHeaders headers, string name, string value) =>
        headers.TryAddWithoutValidation(name, value) && headers.Remove(name) && headers.TryAddWithoutValidation(name, value);

    private static ByteArrayContent Json(JsonNode? body) =>
        new(Encoding.UTF8.GetBytes(body?.ToJsonString() ?? "null"))
        {
            Headers = { ContentType = new MediaTypeHeaderValue("application/json") },
        };

    /// <summary>
    /// Builds the request for ntfy. The message text is the body; the title, priority and tags are sent in headers, which allow
    /// only one line of ASCII.
    /// </summary>
    private static HttpRequestMessage Ntfy(ReceiverSetting setting, Notification notification)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, setting.To)
        {
            Content = new StringContent(Clip.To(notification.Text, MaxNtfyLength)),
        };
        request.Headers.Add(
            "Title",
            notification.Title.All(character => char.IsAscii(character) && !char.IsControl(character))
                ? notification.Title
                : $"=?UTF-8?B?{Convert.ToBase64String(Encoding.UTF8.GetBytes(notification.Title))}?="
        );
        request.Headers.Add("Priority", notification.IsUrgent ? "high" : "default");
        var alertTag = notification.IsUrgent ? "rotating_light" : "warning";
        request.Headers.Add("Tags", notification.IsAllClear ? "white_check_mark" : alertTag);
        return WithHeaders(setting, request);
    }

    /// <summary>Builds the adaptive card that a Teams workflow accepts.</summary>
    private static JsonObject Card(Notification notification) =>
        new()
        {
            ["type"] = "message",
            ["attachments"] = new JsonArray(
                new JsonObject
                {
                    ["contentType"] = "application/vnd.microsoft.card.adaptive",
                    ["contentUrl"] = null,
                    ["content"] = new JsonObject
                    {
                        ["$schema"] = "http://adaptivecards.io/schemas/adaptive-card.json",
                        ["msteams"] = new JsonObject { ["width"] = "Full" },
                        ["type"] = "AdaptiveCard",
                        ["version"] = "1.2",
                        ["body"] = new JsonArray(
                            new JsonObject
                            {
                                ["type"] = "TextBlock",
                                ["weight"] = "bolder",
                                ["color"] = notification.IsUrgent ? "attention" : "default",
                                ["wrap"] = true,
                                ["text"] = notification.Title,
                            },
                            new JsonObject
                            {
                                ["type"] = "TextBlock",
                                ["wrap"] = true,
                                ["text"] = Clip.To(notification.Text, MaxTeamsLength)
                                    .Replace("\n", "\n\n", StringComparison.Ordinal),
                            }
                        ),
                    },
                }
            ),
        };

    /// <summary>
    /// Escapes the three characters that Slack treats as markup. Unescaped text could, for example, notify a whole channel.
    /// </summary>
    private static string EscapeForSlack(string text) =>
        text.Replace("&", "&amp;", StringComparison.Ordinal)
            .Replace("<", "&lt;", StringComparison.Ordinal)
            .Replace(">", "&gt;", StringComparison.Ordinal);

    /// <summary>Expands placeholders inside the parsed JSON strings, so that values need no quoting.</summary>
    private static JsonNode? Filled(JsonNode? node, Notification notification) =>
        node switch
        {
            JsonObject fields => new JsonObject(
                fields.Select(field => KeyValuePair.Create(field.Key, Filled(field.Value, notification)))
            ),
            JsonArray items => new JsonArray([.. items.Select(item => Filled(item, notification))]),
            JsonValue value when value.TryGetValue<string>(out var text) => Fill(text, notification),
            _ => node?.DeepClone(),
        };
}
