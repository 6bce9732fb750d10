namespace Millrace.Demo;

/// <summary>
/// Chooses one writer's next transaction: it places, changes, ships or cancels an order, or updates a customer. Each
/// writer has its own ids and orders. Not thread-safe.
/// </summary>
/// <param name="lastId">The highest id of an order or a customer that an earlier run has left.</param>
internal sealed class OrderBook(int writer, int writers, long lastId = 0)
{
    private const int MaxOpenOrders = 400;

    private readonly Random _random = new(writer);
    private readonly List<Order> _open = [];
    private long _orders = Math.Max(0, lastId - Shop.Orders) / writers;
    private long _customers = Math.Max(0, lastId - Shop.Customers) / writers;

    public ShopTransaction Next() => _random.Next(100) switch
    {
        < 4 => PlaceOrder(isRolledBack: true),
        < 9 => NewCustomer(),
        < 16 => ChangeCustomer(),
        < 40 when _open.Count > 0 => ShipOrder(),
        < 50 when _open.Count > 0 => ChangeQuantity(),
        < 54 when _open.Count > 0 => MoveLine(),
        < 64 when _open.Count > 0 => CancelOrder(),
        _ => _open.Count < MaxOpenOrders ? PlaceOrder(isRolledBack: false) : CancelOrder(),
    };

    /// <summary>Locks products in the order of their ids, so that writers cannot deadlock.</summary>
    private ShopTransaction PlaceOrder(bool isRolledBack)
    {
        var order = new Order(Shop.Orders + NextId(ref _orders), []);
        var products = Enumerable.Range(0, _random.Next(1, 5)).Select(_ => _random.Next(1, Shop.Products + 1))
            .Distinct().Order().ToList();
        var transaction = new ShopTransaction
        {
            IsRolledBack = isRolledBack,
            OnCommitted = () => _open.Add(order),
        };
        transaction.Add("orders", ShopStep.InsertOrder, order.Id, (long)_random.Next(1, Shop.Customers + 1));
        foreach (var product in products)
        {
            var line = new Line(order.Lines.Count + 1, product, _random.Next(1, 6));
            order.Lines.Add(line);
            transaction.Add("order_lines", ShopStep.InsertLine, order.Id, line.Number, (long)product, line.Quantity);
            transaction.Add("products", ShopStep.TakeFromStock, (long)product, line.Quantity);
        }

        return transaction.Add("orders", ShopStep.UpdateTotal, order.Id);
    }

    private ShopTransaction ShipOrder()
    {
        var order = Pick();
        return new ShopTransaction { OnCommitted = () => _open.Remove(order) }
            .Add("orders", ShopStep.ShipOrder, order.Id);
    }

    private ShopTransaction ChangeQuantity()
    {
        var order = Pick();
        var at = _random.Next(order.Lines.Count);
        var line = order.Lines[at];
        var quantity = _random.Next(1, 9);
        return new ShopTransaction { OnCommitted = () => order.Lines[at] = line with { Quantity = quantity } }
            .Add("order_lines", ShopStep.ChangeQuantity, order.Id, line.Number, quantity)
            .Add("products", ShopStep.TakeFromStock, (long)line.Product, quantity - line.Quantity)
            .Add("orders", ShopStep.UpdateTotal, order.Id);
    }

    /// <summary>Changes a primary key.</summary>
    private ShopTransaction MoveLine()
    {
        var order = Pick();
        var at = _random.Next(order.Lines.Count);
        var line = order.Lines[at];
        var number = order.Lines.Max(l => l.Number) + 1;
        return new ShopTransaction { OnCommitted = () => order.Lines[at] = line with { Number = number } }
            .Add("order_lines", ShopStep.MoveLine, order.Id, line.Number, number);
    }

    private ShopTransaction CancelOrder()
    {
        var order = Pick();
        var transaction = new ShopTransaction { OnCommitted = () => _open.Remove(order) }
            .Add("order_lines", ShopStep.DeleteLines, order.Id);
        foreach (var line in order.Lines.OrderBy(l => l.Product))
            transaction.Add("products", ShopStep.TakeFromStock, (long)line.Product, -line.Quantity);
        return transaction.Add("orders", ShopStep.DeleteOrder, order.Id);
    }

    private ShopTransaction NewCustomer()
    {
        var id = Shop.Customers + NextId(ref _customers);
        return new ShopTransaction().Add("customers", ShopStep.InsertCustomer,
            id, $"Alan Novak {id}", $"customer{id}@example.org");
    }

    private ShopTransaction ChangeCustomer() => new ShopTransaction().Add("customers", ShopStep.ChangeEmail,
        (long)_random.Next(1, Shop.Customers + 1), $"moved{_random.Next(1_000_000)}@example.org");

    private Order Pick() => _open[_random.Next(_open.Count)];

    private long NextId(ref long count) => (++count * writers) + writer;

    private sealed record Order(long Id, List<Line> Lines);

    private sealed record Line(int Number, int Product, int Quantity);
}
