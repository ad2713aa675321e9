namespace EndToEnd.Deploying;

/// <summary>The result of one request to the shop.</summary>
/// <param name="At">The <see cref="System.Diagnostics.Stopwatch"/> timestamp at which the request ended.</param>
/// <param name="Item">The item that a POST ordered, or empty for a GET.</param>
/// <param name="Text">The version and the id of the web server, or the cause of the failure.</param>
internal sealed record Answer(long At, TimeSpan Duration, string Method, string Item, string Status, string Text)
{
    public bool IsOk => Status == "200";

    public string Version => Text.Split(' ')[0];
}
