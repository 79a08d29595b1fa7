import java.sql.DriverManager;

/** Uses a batch, prepared statements, a rollback and the catalog. */
class Client {
    public static void main(String[] arguments) throws Exception {
        try (var session = DriverManager.getConnection(System.getenv("JDBC"), "postgres", System.getenv("PGPASSWORD"))) {
            session.setAutoCommit(false);
            session.createStatement().execute("create table if not exists drivers (n int, word text)");
            session.createStatement().execute("delete from drivers");
            var insert = session.prepareStatement("insert into drivers values (?, ?)");
            for (int n = 0; n < 10; n++) {
                insert.setInt(1, n);
                insert.setString(2, "it's");
                insert.addBatch();
            }
            insert.executeBatch();
            session.commit();
            session.createStatement().execute("delete from drivers");
            session.rollback();
            var sum = session.createStatement().executeQuery("select sum(n) from drivers");
            if (!sum.next() || sum.getInt(1) != 45) {
                throw new AssertionError("the sum is " + sum.getString(1));
            }
            if (!session.getMetaData().getTables(null, null, "drivers", null).next()) {
                throw new AssertionError("the table is missing");
            }
        }
    }
}
