using Pryvd.Mirror.Views;

namespace Pryvd.Mirror.Receiver;

/// <summary>The hold and the view of one control connection. Both end with it, so a daemon that dies keeps nothing.</summary>
internal sealed class DaemonConnection(ViewMount views) : IDisposable
{
    private View? _view;
    private IDisposable? _pin;

    public Standby? Held { get; set; }

    /// <param name="standby">The standby that keeps the point meanwhile, or null if it has ended.</param>
    /// <returns>The folder of the view.</returns>
    public string OpenView(Func<PointReader> open, Standby? standby, bool isTemporary = false)
    {
        if (_view is not null)
        {
            throw new IOException("the connection has a view already");
        }

        var reader = open();
        _view = views.Open(reader);
        _pin = standby?.Store.History.Pins.Add(reader.Point, _view.Fail, isTemporary);
        return views.PathOf(_view);
    }

    public void CheckView() => (_view ?? throw new IOException("no view is open")).Check();

    public void Dispose()
    {
        Held?.Release();
        if (_view is not null)
        {
            views.Close(_view);
        }

        _pin?.Dispose();
    }
}
